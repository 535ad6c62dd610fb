#define _GNU_SOURCE 1
#include "CLinux.h"

#ifdef __linux__

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#ifdef __GLIBC__
#include <arpa/nameser.h>
#include <netdb.h>
#include <resolv.h>
#endif
#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// Values of the kernel's interface, for C libraries that are older than it.
#ifndef SOL_UDP
#define SOL_UDP 17
#endif
#ifndef UDP_SEGMENT
#define UDP_SEGMENT 103
#endif
#ifndef UDP_GRO
#define UDP_GRO 104
#endif
#ifndef SO_MEMINFO
#define SO_MEMINFO 55
#endif
#ifndef SYS_epoll_pwait2
#define SYS_epoll_pwait2 441
#endif
#ifndef SYS_fchmodat2
#define SYS_fchmodat2 452
#endif

_Static_assert(sizeof(gv_message) == sizeof(struct mmsghdr), "gv_message has the layout of mmsghdr");
_Static_assert(offsetof(gv_message, length) == offsetof(struct mmsghdr, msg_len), "the length is at its place");

int gv_send_messages(int socket, gv_message *messages, unsigned int count, int flags) {
  int sent = sendmmsg(socket, (struct mmsghdr *)messages, count, flags);
  return sent < 0 ? -errno : sent;
}

int gv_receive_messages(int socket, gv_message *messages, unsigned int count, int flags) {
  int received = recvmmsg(socket, (struct mmsghdr *)messages, count, flags, NULL);
  return received < 0 ? -errno : received;
}

size_t gv_segment_space(void) { return CMSG_SPACE(sizeof(uint16_t)); }

void gv_segment_set(struct msghdr *header, void *control, uint16_t size) {
  header->msg_control = control;
  header->msg_controllen = CMSG_SPACE(sizeof(uint16_t));
  struct cmsghdr *entry = CMSG_FIRSTHDR(header);
  entry->cmsg_level = SOL_UDP;
  entry->cmsg_type = UDP_SEGMENT;
  entry->cmsg_len = CMSG_LEN(sizeof(uint16_t));
  memcpy(CMSG_DATA(entry), &size, sizeof size);
}

int gv_segment_supported(int socket) {
  int value = 0;
  socklen_t length = sizeof value;
  return getsockopt(socket, SOL_UDP, UDP_SEGMENT, &value, &length) == 0;
}

int gv_train_take(int socket) {
  int on = 1;
  return setsockopt(socket, SOL_UDP, UDP_GRO, &on, sizeof on) == 0;
}

size_t gv_train_space(void) { return CMSG_SPACE(sizeof(int)); }

void gv_train_prepare(struct msghdr *header, void *control) {
  header->msg_control = control;
  header->msg_controllen = CMSG_SPACE(sizeof(int));
}

unsigned int gv_train_segment(struct msghdr *header) {
  for (struct cmsghdr *entry = CMSG_FIRSTHDR(header); entry; entry = CMSG_NXTHDR(header, entry)) {
    if (entry->cmsg_level != SOL_UDP || entry->cmsg_type != UDP_GRO) continue;
    int size = 0;
    memcpy(&size, CMSG_DATA(entry), sizeof size);
    return size > 0 ? (unsigned int)size : 0;
  }
  return 0;
}

void gv_give_back_memory(void) {
#ifdef __GLIBC__
  mallopt(M_MMAP_THRESHOLD, 128 << 10);
#endif
}

uint32_t gv_receive_drops(int socket) {
  // The ninth number is SK_MEMINFO_DROPS; the kernel writes as many as it knows.
  uint32_t numbers[16] = {0};
  socklen_t length = sizeof numbers;
  if (getsockopt(socket, SOL_SOCKET, SO_MEMINFO, numbers, &length) != 0) return 0;
  return length >= 9 * sizeof(uint32_t) ? numbers[8] : 0;
}

int gv_epoll_wait(int epoll, struct epoll_event *events, int count, int64_t nanoseconds) {
  // The kernel's 64-bit form: `struct timespec` has 32-bit fields with some C libraries.
  struct { int64_t seconds, nanoseconds; } limit = {nanoseconds / 1000000000, nanoseconds % 1000000000};
  long ready = syscall(SYS_epoll_pwait2, epoll, events, count, nanoseconds < 0 ? NULL : &limit, NULL, 0);
  return ready < 0 ? -errno : (int)ready;
}

int gv_socket(int family, int type) {
  int descriptor = socket(family, type | SOCK_CLOEXEC, 0);
  return descriptor < 0 ? -errno : descriptor;
}

int gv_accept(int listener, struct sockaddr *address, socklen_t *length) {
  int descriptor = accept4(listener, address, length, SOCK_CLOEXEC);
  return descriptor < 0 ? -errno : descriptor;
}

int gv_replace(int descriptor, int place) { return dup3(descriptor, place, O_CLOEXEC) < 0 ? -errno : 0; }

int gv_pipe(int ends[2]) { return pipe2(ends, O_CLOEXEC) < 0 ? -errno : 0; }

void gv_thread_name(const char *name) { pthread_setname_np(pthread_self(), name); }

int gv_open_place(const char *path) {
  int place = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
  return place < 0 ? -errno : place;
}

int gv_change_rights(int place, uint32_t mode, int64_t group) {
  // Where the group cannot be had, the mode still counts.
  if (group >= 0) (void)!fchownat(place, "", (uid_t)-1, (gid_t)group, AT_EMPTY_PATH);
  if (syscall(SYS_fchmodat2, place, "", mode, AT_EMPTY_PATH) == 0) return 0;
  // Before Linux 6.6, or where a filter of calls does not know that one.
  char path[32];
  snprintf(path, sizeof path, "/proc/self/fd/%d", place);
  return chmod(path, mode) == 0 ? 0 : -errno;
}

int64_t gv_overflow_id(const char *map, const char *overflow) {
  FILE *file = fopen(map, "re");
  if (!file) return -errno;
  // Each line: the first id in here, the first out there, and how many there are.
  unsigned long long first, outside, count, mapped = 0, id = 65534;
  while (fscanf(file, "%llu %llu %llu", &first, &outside, &count) == 3) mapped += count;
  fclose(file);
  // The highest number is no id.
  if (mapped >= UINT32_MAX) return -ENOENT;
  if ((file = fopen(overflow, "re"))) {
    if (fscanf(file, "%llu", &id) != 1) id = 65534;
    fclose(file);
  }
  return (int64_t)id;
}

int64_t gv_peer_user(int socket) {
  struct ucred peer;
  socklen_t length = sizeof peer;
  return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 ? (int64_t)peer.uid : -errno;
}

#ifdef __GLIBC__

/// Reports the SRV records of an answer: priority, weight and port of two bytes each, then the host (RFC 2782, "The format
/// of the SRV RR").
static int read_records(const unsigned char *answer, int length, gv_service_record_found found, void *context) {
  ns_msg message;
  if (ns_initparse(answer, length, &message) != 0) return -NO_RECOVERY;
  int count = 0;
  for (int index = 0; index < ns_msg_count(message, ns_s_an); index++) {
    ns_rr record;
    char host[NS_MAXDNAME];
    if (ns_parserr(&message, ns_s_an, index, &record) != 0) return count > 0 ? 0 : -NO_RECOVERY;
    if (ns_rr_type(record) != ns_t_srv || ns_rr_rdlen(record) < 7) continue;
    const unsigned char *data = ns_rr_rdata(record);
    if (dn_expand(ns_msg_base(message), ns_msg_end(message), data + 6, host, sizeof host) < 0) continue;
    found(context, ns_get16(data), ns_get16(data + 2), ns_get16(data + 4), host);
    count++;
  }
  return count > 0 ? 0 : -NO_DATA;
}

int gv_service_records(const char *name, uint16_t port, gv_service_record_found found, void *context) {
  // resolver(3): a state of our own, which other threads do not use.
  struct __res_state state;
  memset(&state, 0, sizeof state);
  if (res_ninit(&state) != 0) return -NO_RECOVERY;
  if (port != 0) {
    state.nscount = 1;
    state.nsaddr_list[0].sin_family = AF_INET;
    state.nsaddr_list[0].sin_port = htons(port);
    state.nsaddr_list[0].sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  }
  unsigned char answer[NS_MAXMSG];
  int length = res_nquery(&state, name, ns_c_in, ns_t_srv, answer, sizeof answer);
  int fault = state.res_h_errno;
  res_nclose(&state);
  if (length < 0) return fault > 0 ? -fault : -NO_RECOVERY;
  return read_records(answer, length < (int)sizeof answer ? length : (int)sizeof answer, found, context);
}

unsigned long gv_skip_search_domains(void) {
  // resolver(3): each thread has a state of its own, which getaddrinfo uses.
  if (!(_res.options & RES_INIT) && res_init() != 0) return 0;
  unsigned long options = _res.options;
  _res.options &= ~(unsigned long)(RES_DEFNAMES | RES_DNSRCH);
  return options;
}

void gv_restore_search_domains(unsigned long options) {
  if (options != 0) _res.options = options;
}

const char *gv_service_fault(int fault) {
  switch (-fault) {
    case HOST_NOT_FOUND: return "there is no such name";
    case NO_DATA: return "the name has no SRV record";
    case TRY_AGAIN: return "no name server answered";
    default: return "the name server could not answer";
  }
}

#else

int gv_service_records(const char *name, uint16_t port, gv_service_record_found found, void *context) { return -1; }

unsigned long gv_skip_search_domains(void) { return 0; }

void gv_restore_search_domains(unsigned long options) {}

const char *gv_service_fault(int fault) {
  return "SRV records can be looked up only where the C library is glibc: name the members as HOST:PORT";
}

#endif
#endif
