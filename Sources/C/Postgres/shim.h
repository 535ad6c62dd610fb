// PostgreSQL's client library, which the program links: `libpq-dev` on Debian.

#ifndef GRAPEVINE_CPOSTGRES_H
#define GRAPEVINE_CPOSTGRES_H

#if __has_include(<libpq-fe.h>)
#include <libpq-fe.h>
#elif __has_include(<postgresql/libpq-fe.h>)
#include <postgresql/libpq-fe.h>
#else
#error "libpq is missing: install libpq-dev (Debian, Ubuntu), or name the folder of its .pc file in PKG_CONFIG_PATH"
#endif

#ifndef LIBPQ_HAS_PIPELINING
#error "libpq is too old: install version 14 or later"
#endif

#endif
