// The functions of OpenSSL's libcrypto that seal and open frames, found when the first key comes.
//
// The library takes 1.4 MiB of a process that only links it, so a program without keys does not load it. systemd loads
// its libraries the same way (https://systemd.io/ELF_DLOPEN_METADATA/).

#ifndef CCIPHER_H
#define CCIPHER_H

#if !__has_include(<openssl/evp.h>)
#error "OpenSSL is missing: install libssl-dev (Debian, Ubuntu), or name the folder of its .pc file in PKG_CONFIG_PATH"
#endif
#include <openssl/evp.h>

/// Functions by their names; OpenSSL's manual pages describe them.
struct gv_cipher_functions {
  __typeof__(EVP_CIPHER_CTX_new) *_Nonnull EVP_CIPHER_CTX_new;
  __typeof__(EVP_CIPHER_CTX_free) *_Nonnull EVP_CIPHER_CTX_free;
  __typeof__(EVP_CIPHER_CTX_ctrl) *_Nonnull EVP_CIPHER_CTX_ctrl;
  __typeof__(EVP_aes_128_ocb) *_Nonnull EVP_aes_128_ocb;
  __typeof__(EVP_EncryptInit_ex) *_Nonnull EVP_EncryptInit_ex;
  __typeof__(EVP_EncryptUpdate) *_Nonnull EVP_EncryptUpdate;
  __typeof__(EVP_EncryptFinal_ex) *_Nonnull EVP_EncryptFinal_ex;
  __typeof__(EVP_DecryptInit_ex) *_Nonnull EVP_DecryptInit_ex;
  __typeof__(EVP_DecryptUpdate) *_Nonnull EVP_DecryptUpdate;
  __typeof__(EVP_DecryptFinal_ex) *_Nonnull EVP_DecryptFinal_ex;
};

/// The file that has them.
extern const char *_Nonnull const gv_cipher_library;
/// What to do when it is missing.
extern const char *_Nonnull const gv_cipher_remedy;

/// Loads the functions; the library stays loaded. Null when it, or one of them, is not there.
const struct gv_cipher_functions *_Nullable gv_cipher_load(void);

#endif
