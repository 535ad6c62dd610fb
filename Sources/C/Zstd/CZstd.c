#include "CZstd.h"

#include <CLoader.h>
#include <pthread.h>

#ifdef __APPLE__
const char *const gv_zstd_library = "libzstd.1.dylib";
#else
const char *const gv_zstd_library = "libzstd.so.1";
#endif
const char *const gv_zstd_remedy = GV_REMEDY("libzstd1", "zstd");

static struct gv_zstd_functions functions;
static _Bool is_complete;
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void load(void) {
  void *library = gv_library_open(gv_zstd_library, "zstd");
  if (!library) return;
  is_complete = 1;
  GV_FIND(ZSTD_createCCtx);
  GV_FIND(ZSTD_freeCCtx);
  GV_FIND(ZSTD_compressCCtx);
  GV_FIND(ZSTD_createDCtx);
  GV_FIND(ZSTD_freeDCtx);
  GV_FIND(ZSTD_decompressDCtx);
  GV_FIND(ZSTD_isError);
}

const struct gv_zstd_functions *gv_zstd_load(void) {
  pthread_once(&once, load);
  return is_complete ? &functions : NULL;
}
