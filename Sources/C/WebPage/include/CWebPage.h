// The files of the web page, inside the program: there is no folder to install.

#ifndef GRAPEVINE_CWEBPAGE_H
#define GRAPEVINE_CWEBPAGE_H

#include <stddef.h>

/// A file of the page.
typedef struct {
  const char *name;
  const unsigned char *bytes;
  size_t length;
} gv_page_file;

/// The file of a name; NULL when there is none.
const gv_page_file *gv_page_find(const char *name);

#endif
