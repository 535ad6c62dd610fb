// The functions of libzstd that compress and restore frames, found when the first member with compression starts.
//
// A program without compression does not load the library. Its functions are declared here as in zstd.h (1.5.4;
// https://facebook.github.io/zstd/zstd_manual.html, "Simple API" and "Explicit context"), so that builds need no package
// with that file. They belong to the stable part of the API: files of one number keep them as they are.

#ifndef CZSTD_H
#define CZSTD_H

#include <stddef.h>

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

/// Functions by their names; the manual describes them.
struct gv_zstd_functions {
  struct ZSTD_CCtx_s *_Nullable (*_Nonnull ZSTD_createCCtx)(void);
  size_t (*_Nonnull ZSTD_freeCCtx)(struct ZSTD_CCtx_s *_Nullable context);
  size_t (*_Nonnull ZSTD_compressCCtx)(
      struct ZSTD_CCtx_s *_Nonnull context, void *_Nonnull output, size_t room, const void *_Nonnull input, size_t length,
      int level);
  struct ZSTD_DCtx_s *_Nullable (*_Nonnull ZSTD_createDCtx)(void);
  size_t (*_Nonnull ZSTD_freeDCtx)(struct ZSTD_DCtx_s *_Nullable context);
  size_t (*_Nonnull ZSTD_decompressDCtx)(
      struct ZSTD_DCtx_s *_Nonnull context, void *_Nonnull output, size_t room, const void *_Nonnull input,
      size_t length);
  unsigned (*_Nonnull ZSTD_isError)(size_t result);
};

/// The file that has them.
extern const char *_Nonnull const gv_zstd_library;
/// What to do when it is missing.
extern const char *_Nonnull const gv_zstd_remedy;

/// Loads the functions; the library stays loaded. Null when it, or one of them, is not there.
const struct gv_zstd_functions *_Nullable gv_zstd_load(void);

#endif
