// The system's libsodium, a C library that the program links: `libsodium-dev` on Debian.

#ifndef GRAPEVINE_CSODIUM_H
#define GRAPEVINE_CSODIUM_H

#if !__has_include(<sodium.h>)
#error "libsodium is missing: install libsodium-dev (Debian, Ubuntu), or name the folder of its .pc file in PKG_CONFIG_PATH"
#endif
#include <sodium.h>

#endif
