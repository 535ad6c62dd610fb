// A fan-out through NATS, or through Redis when it is compiled with -DREDIS.
//
// The clients pipeline 64 KiB at a time and ask for no replies, as the fastest libraries do. Sources: docs.nats.io, "Client
// Protocol"; redis.io, "Redis serialization protocol specification" and "CLIENT REPLY".

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "fanout.h"

#ifdef REDIS
static const bool is_nats = false;
#else
static const bool is_nats = true;
#endif

enum { BUFFER_BYTES = 65536 };

static int output = -1, input = -1;
static char queue[BUFFER_BYTES + 2 * FANOUT_SIZE_MAX], command[128];
static size_t queued, command_length;

static void write_all(int socket, const char *bytes, size_t length) {
  for (ssize_t done; length > 0; bytes += done, length -= (size_t)done)
    if ((done = write(socket, bytes, length)) <= 0) floor_fail_errno("write");
}

/// Connects to the broker, which may still be starting, and sends a first command.
static int dial(const char *first) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)fanout.port)};
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  for (int attempt = 0; attempt < 500; attempt++, usleep(20000)) {
    int one = 1, connection = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(connection, (struct sockaddr *)&address, sizeof address) == 0) {
      setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
      write_all(connection, first, strlen(first));
      return connection;
    }
    close(connection);
  }
  floor_fail_errno("connect");
}

void system_open(char *address, size_t length) {
  const char *connect = "CONNECT {\"verbose\":false}\r\n";
  (void)address, (void)length;
  input = dial(is_nats ? connect : "");
  if (fanout.own < fanout.senders) output = dial(is_nats ? connect : "CLIENT REPLY OFF\r\n");
  command_length = is_nats ? sprintf(command, "PUB c%lu ", fanout.own)
                           : sprintf(command, "*3\r\n$7\r\nPUBLISH\r\n$%d\r\nc%lu\r\n$",
                                     snprintf(NULL, 0, "c%lu", fanout.own), fanout.own);
}

void system_subscribe(char *line) {
  (void)line;
  for (uint64_t sender = 0; sender < fanout.senders; sender++) {
    if (sender != fanout.own && is_nats) dprintf(input, "SUB c%lu %lu\r\n", sender, sender);
    if (sender != fanout.own && !is_nats) dprintf(input, "SUBSCRIBE c%lu\r\n", sender);
  }
}

void system_flush(void) {
  write_all(output, queue, queued);
  queued = 0;
}

/// Writes a number faster than sprintf does, and returns its end.
static char *write_number(char *end, size_t number) {
  if (number >= 10) end = write_number(end, number / 10);
  *end = (char)('0' + number % 10);
  return end + 1;
}

void system_publish(const char *payload, size_t size) {
  char *end = mempcpy(write_number(mempcpy(queue + queued, command, command_length), size), "\r\n", 2);
  end = mempcpy(mempcpy(end, payload, size), "\r\n", 2);
  queued = (size_t)(end - queue);
  if (queued >= BUFFER_BYTES) system_flush();
}

/// Returns the number at the end of a line.
static size_t last_number(const char *line, const char *line_end) {
  size_t number = 0, unit = 1;
  for (const char *digit = line_end - 2; digit > line && *digit >= '0' && *digit <= '9'; digit--, unit *= 10)
    number += (size_t)(*digit - '0') * unit;
  return number;
}

/// Takes the complete messages between two places, and returns where the rest begins.
static char *parse(char *next, char *end) {
  for (char *line_end; (line_end = memchr(next, '\n', (size_t)(end - next)));) {
    size_t size = next[0] == (is_nats ? 'M' : '$') ? last_number(next, line_end) : 0;
    // The other strings of Redis are shorter than any message.
    bool has_payload = size >= fanout.shortest;
    if (has_payload && (uint64_t)(end - line_end) < size + 3) break;
    if (has_payload) fanout_take(line_end + 1);
    if (has_payload && fanout_answers()) system_publish(line_end + 1, size), system_flush();
    if (is_nats && next[0] == 'P') write_all(input, "PONG\r\n", 6);
    next = line_end + 1 + (has_payload ? size + 2 : 0);
  }
  return next;
}

void system_receive(void) {
  static char buffer[BUFFER_BYTES + 2 * FANOUT_SIZE_MAX];
  static size_t used;
  ssize_t length = read(input, buffer + used, BUFFER_BYTES + 2 * fanout.size - used);
  if (length <= 0) floor_fail("the broker closed the connection");
  char *end = buffer + used + length, *rest = parse(buffer, end);
  memmove(buffer, rest, used = (size_t)(end - rest));
}
