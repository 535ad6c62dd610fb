#include "CCipher.h"

#include <CLoader.h>
#include <openssl/opensslv.h>
#include <pthread.h>
#include <stddef.h>

#define TEXT(value) #value
#define TEXT_OF(value) TEXT(value)

// Files of one number keep their functions as they are (OPENSSL_SHLIB_VERSION, opensslv.h).
#ifdef __APPLE__
const char *const gv_cipher_library = "libcrypto." TEXT_OF(OPENSSL_SHLIB_VERSION) ".dylib";
#else
const char *const gv_cipher_library = "libcrypto.so." TEXT_OF(OPENSSL_SHLIB_VERSION);
#endif
const char *const gv_cipher_remedy = GV_REMEDY("libssl3", "openssl@3");

static struct gv_cipher_functions functions;
static _Bool is_complete;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void load(void) {
  void *library = gv_library_open(gv_cipher_library, "openssl@3");
  if (!library) return;
  is_complete = 1;
  GV_FIND(EVP_CIPHER_CTX_new);
  GV_FIND(EVP_CIPHER_CTX_free);
  GV_FIND(EVP_CIPHER_CTX_ctrl);
  GV_FIND(EVP_aes_128_ocb);
  GV_FIND(EVP_EncryptInit_ex);
  GV_FIND(EVP_EncryptUpdate);
  GV_FIND(EVP_EncryptFinal_ex);
  GV_FIND(EVP_DecryptInit_ex);
  GV_FIND(EVP_DecryptUpdate);
  GV_FIND(EVP_DecryptFinal_ex);
}

const struct gv_cipher_functions *gv_cipher_load(void) {
  pthread_once(&once, load);
  return is_complete ? &functions : NULL;
}
