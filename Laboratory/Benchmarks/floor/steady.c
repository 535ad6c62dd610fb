// A publisher and a subscriber at each of several servers. The publishers take turns, at random times.
//
// Usage: steady agents|nats|floor PORT...
// A line "COUNT MILLISECONDS SEED" on the input starts a run. Its result has the delays between different servers, in nanoseconds.

#define _GNU_SOURCE 1
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "floor.h"
#include "steady.h"

enum { CHANNELS = 10, MESSAGES_MAX = 1 << 14, INPUT = 2 * SERVERS_MAX, TIMER, PATIENCE_MS = 10000 };

/// The publisher of a server has an even index, and its subscriber the next.
static struct {
  int socket;
  size_t count;
  char bytes[1 << 16];
} connections[2 * SERVERS_MAX];
static uint64_t times[MESSAGES_MAX], delays[MESSAGES_MAX * SERVERS_MAX];
static size_t servers, delivered, timed;
static bool is_redis, is_nats;
static int epoll, timer;

static void watch(int descriptor, uint32_t tag, uint32_t flags) {
  if (epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &(struct epoll_event){EPOLLIN | flags, {.u32 = tag}})) floor_fail_errno("epoll_ctl");
}

/// Connects, and retries while the server starts.
static int dial(uint16_t port) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  for (int attempt = 0; attempt < PATIENCE_MS / 10; attempt++) {
    int client = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(client, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (connect(client, (struct sockaddr *)&address, sizeof address) == 0) return client;
    close(client);
    usleep(10000);
  }
  floor_fail("a server does not listen");
}

static void publish(size_t server) {
  char command[64 + LINE_BYTES];
  int head = 0, channel = (int)(lrand48() % CHANNELS);
  if (is_redis) head = sprintf(command, "*3\r\n$7\r\nPUBLISH\r\n$6\r\nroom.%d\r\n$%d\r\n", channel, MESSAGE_BYTES);
  if (is_nats) head = sprintf(command, "PUB room.%d %d\r\n", channel, MESSAGE_BYTES);
  int length = head + sprintf(command + head, "@%20llu %-*zu\r\n", (unsigned long long)floor_now(), MESSAGE_BYTES - 22, server);
  if (write(connections[2 * server].socket, command, (size_t)length) != length) floor_fail_errno("write");
}

/// All three protocols have a payload on a line of its own.
static void read_lines(size_t index) {
  char *start = connections[index].bytes, *line = start, *end = start + connections[index].count;
  ssize_t count = read(connections[index].socket, end, sizeof connections[index].bytes - connections[index].count);
  if (count <= 0) floor_fail("a server has closed a connection");
  end += count;
  for (char *last; (last = memchr(line, '\n', (size_t)(end - line))); line = last + 1) {
    *last = 0;
    if (line[0] == '-') floor_fail(line);
    if (strcmp(line, "PING\r") == 0) dprintf(connections[index].socket, "PONG\r\n");
    if (line[0] != '@') continue;
    if (++delivered > MESSAGES_MAX * SERVERS_MAX) floor_fail("messages arrive twice");
    uint64_t sent = strtoull(line + 1, &line, 10);
    if (strtoul(line, NULL, 10) != index / 2) delays[timed++] = floor_now() - sent;
  }
  connections[index].count = (size_t)(end - line);
  memmove(start, line, connections[index].count);
}

/// Reads what has arrived, and returns whether the input is ready.
static bool wait_once(int milliseconds) {
  struct epoll_event events[TIMER + 1];
  int count = epoll_wait(epoll, events, TIMER + 1, milliseconds);
  if (count == 0) floor_fail("messages are missing");
  bool has_input = false;
  for (int index = 0; index < count; index++) {
    if (events[index].data.u32 < INPUT) read_lines(events[index].data.u32);
    if (events[index].data.u32 == INPUT) has_input = true;
  }
  return has_input;
}

static int compare(const void *one, const void *other) {
  uint64_t left = *(const uint64_t *)one, right = *(const uint64_t *)other;
  return (left > right) - (left < right);
}

static void run(size_t count, double milliseconds) {
  for (size_t index = 0; index < count; index++) times[index] = (uint64_t)(drand48() * milliseconds * 1e6);
  qsort(times, count, sizeof times[0], compare);
  uint64_t start = floor_now();
  delivered = timed = 0;
  for (size_t index = 0; index < count; index++) {
    uint64_t due = start + times[index];
    timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = {(time_t)(due / 1000000000), (long)(due % 1000000000)}}, NULL);
    while (floor_now() < due) wait_once(PATIENCE_MS);
    publish(index % servers);
  }
  while (delivered < count * servers) wait_once(PATIENCE_MS);
  if (timed != count * (servers - 1)) floor_fail("messages arrive twice");
  qsort(delays, timed, sizeof delays[0], compare);
  printf("done median %llu tail %llu\n", (unsigned long long)delays[timed / 2], (unsigned long long)delays[timed * 99 / 100]);
}

int main(int argc, char **argv) {
  if (argc < 4 || argc > 2 + SERVERS_MAX) floor_fail("usage: steady agents|nats|floor PORT...");
  is_redis = strcmp(argv[1], "agents") == 0;
  is_nats = strcmp(argv[1], "nats") == 0;
  servers = (size_t)argc - 2;
  epoll = epoll_create1(0);
  timer = timerfd_create(CLOCK_MONOTONIC, 0);
  watch(timer, TIMER, EPOLLET);
  watch(STDIN_FILENO, INPUT, 0);
  for (uint32_t index = 0; index < 2 * servers; index++) {
    int client = connections[index].socket = dial((uint16_t)floor_number("PORT", argv[2 + index / 2], 1, 65535));
    watch(client, index, 0);
    if (is_nats) dprintf(client, "CONNECT {\"verbose\":false}\r\n");
    for (int channel = 0; channel < CHANNELS && index % 2 == 1; channel++) {
      if (is_nats) dprintf(client, "SUB room.%d %d\r\n", channel, channel);
      if (is_redis) dprintf(client, "SUBSCRIBE room.%d\r\n", channel);
    }
  }
  setlinebuf(stdout);
  puts("ready");
  for (;;) {
    if (!wait_once(-1)) continue;
    unsigned count, milliseconds, seed;
    if (scanf("%9u %9u %9u", &count, &milliseconds, &seed) != 3) return 0;
    if (count == 0 || count > MESSAGES_MAX) floor_fail("a run has 1 to 16,384 messages");
    srand48(seed);
    run(count, milliseconds);
  }
}
