// A publisher and a subscriber at each of several servers. The publishers take turns, at random times.
//
// Usage: steady agents|nats|floor PORT...
// A line "COUNT MILLISECONDS SEED" on the input starts a run. Its result has the delays between different servers, in nanoseconds.
// A fourth number is the index of a server that may pause or restart during the run. Only the others then publish and count, and
// the result lists every delay.

#define _GNU_SOURCE 1
#include <netinet/tcp.h>
#include <signal.h>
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
  /// Messages that were sent before this time do not count.
  uint64_t counts_from;
  size_t count;
  char bytes[1 << 16];
} connections[2 * SERVERS_MAX];
static uint64_t times[MESSAGES_MAX], delays[MESSAGES_MAX * SERVERS_MAX];
/// The sum of the send times of all pending deliveries, so that a duplicate cannot hide a loss.
static uint64_t pending_sum;
static uint16_t ports[SERVERS_MAX];
/// `disturbed` is SERVERS_MAX while no server is.
static size_t servers, delivered, timed, disturbed = SERVERS_MAX;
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

static void open_connection(size_t index) {
  int client = connections[index].socket = dial(ports[index / 2]);
  connections[index].count = 0;
  watch(client, (uint32_t)index, 0);
  if (is_nats) dprintf(client, "CONNECT {\"verbose\":false}\r\n");
  for (int channel = 0; channel < CHANNELS && index % 2 == 1; channel++) {
    if (is_nats) dprintf(client, "SUB room.%d %d\r\n", channel, channel);
    if (is_redis) dprintf(client, "SUBSCRIBE room.%d\r\n", channel);
  }
}

/// Returns the send time.
static uint64_t publish(size_t server) {
  char command[64 + LINE_BYTES];
  int head = 0, channel = (int)(lrand48() % CHANNELS);
  if (is_redis) head = sprintf(command, "*3\r\n$7\r\nPUBLISH\r\n$6\r\nroom.%d\r\n$%d\r\n", channel, MESSAGE_BYTES);
  if (is_nats) head = sprintf(command, "PUB room.%d %d\r\n", channel, MESSAGE_BYTES);
  uint64_t sent = floor_now();
  int length = head + sprintf(command + head, "@%20llu %-*zu\r\n", (unsigned long long)sent, MESSAGE_BYTES - 22, server);
  if (write(connections[2 * server].socket, command, (size_t)length) != length) floor_fail_errno("write");
  return sent;
}

/// All three protocols have a payload on a line of its own.
static void read_lines(size_t index) {
  char *start = connections[index].bytes, *line = start, *end = start + connections[index].count;
  ssize_t count = read(connections[index].socket, end, sizeof connections[index].bytes - connections[index].count);
  if (count <= 0) {
    if (index / 2 != disturbed) floor_fail("a server has closed a connection");
    close(connections[index].socket);
    connections[index].socket = -1;
    return;
  }
  end += count;
  for (char *last; (last = memchr(line, '\n', (size_t)(end - line))); line = last + 1) {
    *last = 0;
    if (line[0] == '-') floor_fail(line);
    if (strcmp(line, "PING\r") == 0) dprintf(connections[index].socket, "PONG\r\n");
    if (line[0] != '@') continue;
    uint64_t sent = strtoull(line + 1, &line, 10);
    if (index / 2 == disturbed || sent < connections[index].counts_from) continue;
    if (++delivered > MESSAGES_MAX * SERVERS_MAX) floor_fail("messages arrive twice");
    pending_sum -= sent;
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
  size_t active = servers - (disturbed < servers);
  pending_sum = delivered = timed = 0;
  for (size_t index = 0; index < count; index++) {
    uint64_t due = start + times[index];
    timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = {(time_t)(due / 1000000000), (long)(due % 1000000000)}}, NULL);
    while (floor_now() < due) wait_once(PATIENCE_MS);
    size_t turn = index % active;
    pending_sum += active * publish(turn + (turn >= disturbed));
  }
  while (delivered < count * active) wait_once(PATIENCE_MS);
  if (timed != count * (active - 1) || pending_sum != 0) floor_fail("messages arrive twice");
}

/// Counts the disturbed server's deliveries again, and reconnects if it has restarted.
static void end_disturbance(void) {
  for (size_t index = 2 * disturbed; index < 2 * disturbed + 2; index++) {
    if (connections[index].socket < 0) open_connection(index);
    connections[index].counts_from = floor_now();
  }
  disturbed = SERVERS_MAX;
}

static void print_delays(void) {
  printf("delays");
  for (size_t index = 0; index < timed; index++) printf(" %llu", (unsigned long long)delays[index]);
  puts("");
}

static void print_summary(void) {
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
  // The answer to a PING may meet a server that was just killed.
  signal(SIGPIPE, SIG_IGN);
  for (size_t index = 0; index < servers; index++) ports[index] = (uint16_t)floor_number("PORT", argv[2 + index], 1, 65535);
  for (size_t index = 0; index < 2 * servers; index++) open_connection(index);
  setlinebuf(stdout);
  puts("ready");
  for (;;) {
    if (!wait_once(-1)) continue;
    unsigned count, milliseconds, seed;
    char line[64];
    if (!fgets(line, sizeof line, stdin)) return 0;
    int fields = sscanf(line, "%9u %9u %9u %9zu", &count, &milliseconds, &seed, &disturbed);
    if (fields < 3) floor_fail("a run is COUNT MILLISECONDS SEED [SERVER]");
    if (fields == 4 && disturbed >= servers) floor_fail("no server has this index");
    if (count == 0 || count > MESSAGES_MAX) floor_fail("a run has 1 to 16,384 messages");
    srand48(seed);
    run(count, milliseconds);
    if (fields == 4) {
      end_disturbance();
      print_delays();
    } else {
      print_summary();
    }
  }
}
