// Loads a C library when it is first needed, so that programs that do not use it are smaller.

#ifndef GRAPEVINE_CLOADER_H
#define GRAPEVINE_CLOADER_H

/// Opens a library, which stays loaded; null when it is not there.
///
/// On Darwin it looks only in the folders of Homebrew's `formula` and of MacPorts.
void *_Nullable gv_library_open(const char *_Nonnull file, const char *_Nonnull formula);

/// Returns a function of a library; null when it is not there, and then it clears `is_complete`.
void *_Nullable gv_library_find(void *_Nonnull library, const char *_Nonnull name, _Bool *_Nonnull is_complete);

/// Sets the field `name` of the structure `functions` to the function of that name.
#define GV_FIND(name) functions.name = (__typeof__(functions.name))gv_library_find(library, #name, &is_complete)

/// What to do about a missing library. A static program of musl has no dlopen(3): musl's wiki, "Functional differences".
#if defined(__APPLE__)
#define GV_REMEDY(package, formula) "install it with 'brew install " formula "'"
#elif __has_include(<gnu/libc-version.h>)
#define GV_REMEDY(package, formula) "install it, on Debian the package " package
#else
#define GV_REMEDY(package, formula) "a static program cannot load it; build for glibc, or without this feature"
#endif

#endif
