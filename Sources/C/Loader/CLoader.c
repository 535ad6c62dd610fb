#include "CLoader.h"

#include <dlfcn.h>
#include <stdio.h>

void *gv_library_open(const char *file, const char *formula) {
#ifdef __APPLE__
  // A bare name would be sought in the current directory, and not in /opt/homebrew: dlopen(3) of dyld.
  char paths[3][256];
  snprintf(paths[0], sizeof paths[0], "/opt/homebrew/opt/%s/lib/%s", formula, file);
  snprintf(paths[1], sizeof paths[1], "/usr/local/opt/%s/lib/%s", formula, file);
  snprintf(paths[2], sizeof paths[2], "/opt/local/lib/%s", file);
  void *library = NULL;
  for (int index = 0; index < 3 && !library; index++) library = dlopen(paths[index], RTLD_NOW | RTLD_LOCAL);
  return library;
#else
  (void)formula;
  return dlopen(file, RTLD_NOW | RTLD_LOCAL);
#endif
}

void *gv_library_find(void *library, const char *name, _Bool *is_complete) {
  void *function = dlsym(library, name);
  if (!function) *is_complete = 0;
  return function;
}
