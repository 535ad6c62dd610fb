// The system's OpenSSL, of which the program links libcrypto: `libssl-dev` on Debian.

#ifndef GRAPEVINE_COPENSSL_H
#define GRAPEVINE_COPENSSL_H

#if !__has_include(<openssl/evp.h>)
#error "OpenSSL is missing: install libssl-dev (Debian, Ubuntu), or name the folder of its .pc file in PKG_CONFIG_PATH"
#endif
#include <openssl/evp.h>

#endif
