// The system's SQLite, a C library that the program links: `libsqlite3-dev` on Debian.

#ifndef GRAPEVINE_CSQLITE_H
#define GRAPEVINE_CSQLITE_H

#if !__has_include(<sqlite3.h>)
#error "SQLite is missing: install libsqlite3-dev (Debian, Ubuntu), or name the folder of its .pc file in PKG_CONFIG_PATH"
#endif
#include <sqlite3.h>

// Leaves the file as it is when the connection is closed, and its log beside it. The function with a variable number of
// arguments cannot be called from Swift.
static inline int gv_sqlite_leave_file(sqlite3 *connection) {
  return sqlite3_db_config(connection, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, (int *)0);
}

#endif
