// The least that a sidecar can do: no cipher, no repair, and one datagram to each other sidecar.
//
// Usage: sidecar INDEX PORT...   The first connection to its own port publishes, and the second subscribes.

#define _GNU_SOURCE 1
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "floor.h"
#include "steady.h"

static int accept_client(int listener) {
  int client = accept(listener, NULL, NULL);
  if (client < 0) floor_fail_errno("accept");
  setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  return client;
}

int main(int argc, char **argv) {
  if (argc < 4 || argc > 2 + SERVERS_MAX) floor_fail("usage: sidecar INDEX PORT...");
  int own = 2 + (int)floor_number("INDEX", argv[1], 0, (uint64_t)argc - 3);
  int datagrams = floor_socket((uint16_t)floor_number("PORT", argv[own], 1, 65535));
  struct sockaddr_in address = floor_address(datagrams), peers[SERVERS_MAX];
  char line[LINE_BYTES];
  struct iovec content = {line, sizeof line};
  struct mmsghdr copies[SERVERS_MAX] = {0};
  unsigned count = 0;
  for (int index = 2; index < argc; index++) {
    if (index == own) continue;
    peers[count] = address;
    peers[count].sin_port = htons((uint16_t)floor_number("PORT", argv[index], 1, 65535));
    copies[count].msg_hdr =
        (struct msghdr){.msg_name = &peers[count], .msg_namelen = sizeof address, .msg_iov = &content, .msg_iovlen = 1};
    count++;
  }

  int listener = socket(AF_INET, SOCK_STREAM, 0);
  if (bind(listener, (struct sockaddr *)&address, sizeof address) || listen(listener, 2)) floor_fail_errno("listen");
  int publisher = accept_client(listener), subscriber = accept_client(listener), epoll = epoll_create1(0);
  epoll_ctl(epoll, EPOLL_CTL_ADD, datagrams, &(struct epoll_event){EPOLLIN, {.fd = datagrams}});
  epoll_ctl(epoll, EPOLL_CTL_ADD, publisher, &(struct epoll_event){EPOLLIN, {.fd = publisher}});
  for (;;) {
    struct epoll_event event;
    if (epoll_wait(epoll, &event, 1, -1) < 1) continue;
    if (recv(event.data.fd, line, sizeof line, MSG_WAITALL) != LINE_BYTES) return 0;
    if (event.data.fd == publisher) {
      sendmmsg(datagrams, copies, count, 0);
      send(publisher, ":1\r\n", 4, 0);
    }
    send(subscriber, line, sizeof line, 0);
  }
}
