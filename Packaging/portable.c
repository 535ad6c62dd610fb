// What the programs of the wheel get in place of functions that not every system has.

#include <stdlib.h>

// Swift's module Glibc wraps hypotf, which has had a new symbol version since glibc 2.35. No program here calls it.
float hypotf(float x, float y) { return (float)__builtin_sqrt((double)x * x + (double)y * y); }

// Debian's libmicrohttpd starts and ends GnuTLS with the program (MHD_init and MHD_fini in its daemon.c). It calls the other
// functions of GnuTLS only for a server with MHD_USE_TLS, which the web page never sets.
int gnutls_global_init(void) { return 0; }
void gnutls_global_deinit(void) {}
void gv_without_tls(void) { abort(); }
