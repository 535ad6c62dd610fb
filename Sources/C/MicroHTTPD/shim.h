// GNU libmicrohttpd, a C library that the program links: `libmicrohttpd-dev` on Debian.
//
// Swift cannot call functions with a variable number of arguments, and gives the library's enumerations other names; what is
// needed of both has a name of its own here.

#ifndef GRAPEVINE_CMICROHTTPD_H
#define GRAPEVINE_CMICROHTTPD_H

#if !__has_include(<microhttpd.h>)
#error "GNU libmicrohttpd is missing: install libmicrohttpd-dev (Debian, Ubuntu) or libmicrohttpd (Homebrew), or name the folder of its .pc file in PKG_CONFIG_PATH"
#endif
#include <microhttpd.h>
#include <poll.h>
#include <stdlib.h>

/// Whether a call succeeded, or a connection may go on.
static const enum MHD_Result gv_http_yes = MHD_YES;
static const enum MHD_Result gv_http_no = MHD_NO;

/// The way to wait: epoll where there is one, and otherwise select(2). With GRAPEVINE_NO_EPOLL, tests take the latter on Linux.
static inline unsigned int gv_http_polling(void) {
  return MHD_is_feature_supported(MHD_FEATURE_EPOLL) == MHD_YES && !getenv("GRAPEVINE_NO_EPOLL") ? MHD_USE_EPOLL : 0;
}

/// Starts a server without a thread of its own at a socket that listens already (microhttpd.h, MHD_OPTION_LISTEN_SOCKET).
static inline struct MHD_Daemon *gv_http_start(
    int listener, unsigned int connections, unsigned int of_one_address, unsigned int seconds, MHD_AccessHandlerCallback answer,
    MHD_RequestCompletedCallback completed, void *context) {
  return MHD_start_daemon(
      gv_http_polling() | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL, answer, context,
      MHD_OPTION_LISTEN_SOCKET, (MHD_socket)listener,
      MHD_OPTION_CONNECTION_LIMIT, connections,
      MHD_OPTION_PER_IP_CONNECTION_LIMIT, of_one_address,
      MHD_OPTION_CONNECTION_TIMEOUT, seconds,
      MHD_OPTION_NOTIFY_COMPLETED, completed, context,
      MHD_OPTION_END);
}

/// Gives a connection this time to take or send something (microhttpd.h, MHD_CONNECTION_OPTION_TIMEOUT).
static inline void gv_http_patience(struct MHD_Connection *connection, unsigned int seconds) {
  MHD_set_connection_option(connection, MHD_CONNECTION_OPTION_TIMEOUT, seconds);
}

/// The most descriptors that a server waits for.
static const int gv_http_waits_limit = FD_SETSIZE;

/// Lists what the server waits for, and returns the number (microhttpd.h, MHD_DAEMON_INFO_EPOLL_FD and MHD_get_fdset2).
static inline int gv_http_waits(struct MHD_Daemon *server, struct pollfd *list) {
  if (gv_http_polling()) {
    list[0] = (struct pollfd){.fd = MHD_get_daemon_info(server, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd, .events = POLLIN};
    return 1;
  }
  fd_set reading, writing, failing;
  MHD_socket last = -1;
  int count = 0;
  FD_ZERO(&reading);
  FD_ZERO(&writing);
  FD_ZERO(&failing);
  MHD_get_fdset2(server, &reading, &writing, &failing, &last, FD_SETSIZE);
  for (int descriptor = 0; descriptor <= last; descriptor++) {
    short events = (short)((FD_ISSET(descriptor, &reading) ? POLLIN : 0) | (FD_ISSET(descriptor, &writing) ? POLLOUT : 0));
    if (events) list[count++] = (struct pollfd){.fd = descriptor, .events = events};
  }
  return count;
}

/// The number of open connections (microhttpd.h, MHD_DAEMON_INFO_CURRENT_CONNECTIONS).
static inline unsigned int gv_http_connections(struct MHD_Daemon *server) {
  return MHD_get_daemon_info(server, MHD_DAEMON_INFO_CURRENT_CONNECTIONS)->num_connections;
}

/// The socket of a connection.
static inline int gv_http_socket(struct MHD_Connection *connection) {
  const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
  return info ? info->connect_fd : -1;
}

/// A header of a request; NULL when there is none.
static inline const char *gv_http_header(struct MHD_Connection *connection, const char *name) {
  return MHD_lookup_connection_value(connection, MHD_HEADER_KIND, name);
}

/// A value in the address of a request, behind the question mark; NULL when there is none.
static inline const char *gv_http_query(struct MHD_Connection *connection, const char *name) {
  return MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, name);
}

/// An answer with a copy of these bytes.
static inline struct MHD_Response *gv_http_copy(const void *bytes, size_t count) {
  return MHD_create_response_from_buffer(count, (void *)bytes, MHD_RESPMEM_MUST_COPY);
}

/// An answer with bytes that stay where they are.
static inline struct MHD_Response *gv_http_keep(const void *bytes, size_t count) {
  return MHD_create_response_from_buffer(count, (void *)bytes, MHD_RESPMEM_PERSISTENT);
}

#endif
