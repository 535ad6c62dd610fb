// One process of a fan-out through ZeroMQ, NATS or Redis. `FanOutRole.swift` is the same for Grapevine.
//
// Usage: fanout zeromq|nats|redis INDEX SENDERS COUNT SIZE PORT. The processes below SENDERS send COUNT messages each.
// It prints "listening ADDRESS", reads the senders' addresses, prints "ready", sends after the next line, and prints
// "done TIME intact 1" when it has the messages of all other senders.
//
// The clients of the brokers pipeline 64 KiB at a time and ask for no replies, as the fastest libraries do. Sources:
// docs.nats.io, "Client Protocol"; redis.io, "Redis serialization protocol specification" and "CLIENT REPLY".

#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include "floor.h"

enum { BUFFER_BYTES = 65536, SIZE_MAX_BYTES = 262144 };

static enum { ZEROMQ, NATS, REDIS } kind;
static uint64_t own, senders, count, size, port, received, sum;
static void *publisher, *subscriber;
static int output = -1, input = -1;

static uint64_t expected(void) { return (senders - (own < senders)) * count; }

static void take(const char *payload) {
  uint64_t number;
  memcpy(&number, payload, sizeof number);
  sum += number;
  received++;
}

static void write_all(int socket, const char *bytes, size_t length) {
  for (ssize_t done; length > 0; bytes += done, length -= (size_t)done)
    if ((done = write(socket, bytes, length)) <= 0) floor_fail_errno("write");
}

/// Connects to the broker, which may still be starting, and sends a first command.
static int dial(const char *command) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  for (int attempt = 0; attempt < 500; attempt++, usleep(20000)) {
    int one = 1, connection = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(connection, (struct sockaddr *)&address, sizeof address) == 0) {
      setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
      write_all(connection, command, strlen(command));
      return connection;
    }
    close(connection);
  }
  floor_fail_errno("connect");
}

/// Opens ZeroMQ's sockets without high-water marks, at which PUB drops messages: zmq_socket(3).
static void open_zeromq(char *address, size_t length) {
  int none = 0;
  void *context = zmq_ctx_new();
  publisher = zmq_socket(context, ZMQ_PUB);
  subscriber = zmq_socket(context, ZMQ_SUB);
  zmq_setsockopt(publisher, ZMQ_SNDHWM, &none, sizeof none);
  zmq_setsockopt(subscriber, ZMQ_RCVHWM, &none, sizeof none);
  zmq_setsockopt(subscriber, ZMQ_SUBSCRIBE, "", 0);
  if (zmq_bind(publisher, "tcp://127.0.0.1:*") != 0) floor_fail_errno("zmq_bind");
  zmq_getsockopt(publisher, ZMQ_LAST_ENDPOINT, address, &length);
}

static void open_broker(void) {
  input = dial(kind == NATS ? "CONNECT {\"verbose\":false}\r\n" : "");
  if (own < senders) output = dial(kind == NATS ? "CONNECT {\"verbose\":false}\r\n" : "CLIENT REPLY OFF\r\n");
}

/// Subscribes to every other sender, whose addresses are the words of a line.
static void subscribe(char *line) {
  for (uint64_t sender = 0; sender < senders; sender++) {
    const char *address = strtok(sender == 0 ? line : NULL, " \n");
    if (sender == own) continue;
    if (kind == ZEROMQ && zmq_connect(subscriber, address) != 0) floor_fail_errno("zmq_connect");
    if (kind == NATS) dprintf(input, "SUB c%lu %lu\r\n", sender, sender);
    if (kind == REDIS) dprintf(input, "SUBSCRIBE c%lu\r\n", sender);
  }
}

static void *send_zeromq(void *unused) {
  static char payload[SIZE_MAX_BYTES];
  for (uint64_t number = 0; number < count; number++) {
    memcpy(payload, &number, sizeof number);
    if (zmq_send(publisher, payload, size, 0) < 0) floor_fail_errno("zmq_send");
  }
  return unused;
}

static void *send_broker(void *unused) {
  static char buffer[BUFFER_BYTES + 2 * SIZE_MAX_BYTES], command[2 * SIZE_MAX_BYTES];
  size_t head = kind == NATS ? sprintf(command, "PUB c%lu %lu\r\n", own, size)
                             : sprintf(command, "*3\r\n$7\r\nPUBLISH\r\n$%d\r\nc%lu\r\n$%lu\r\n",
                                       snprintf(NULL, 0, "c%lu", own), own, size);
  size_t length = head + size + 2, used = 0;
  memcpy(command + head + size, "\r\n", 2);
  for (uint64_t number = 0; number < count; number++) {
    memcpy(command + head, &number, sizeof number);
    memcpy(buffer + used, command, length);
    if ((used += length) < BUFFER_BYTES && number + 1 < count) continue;
    write_all(output, buffer, used);
    used = 0;
  }
  return unused;
}

static void receive_zeromq(void) {
  static char payload[SIZE_MAX_BYTES];
  while (received < expected()) {
    if (zmq_recv(subscriber, payload, size, 0) < 0) floor_fail_errno("zmq_recv");
    take(payload);
  }
}

/// Takes the complete messages between two places, and returns where the rest begins.
static char *parse(char *next, char *end) {
  for (char *line_end; (line_end = memchr(next, '\n', (size_t)(end - next)));) {
    bool has_payload = kind == NATS ? next[0] == 'M' : next[0] == '$' && strtoul(next + 1, NULL, 10) == size;
    if (has_payload && (uint64_t)(end - line_end) < size + 3) break;
    if (has_payload) take(line_end + 1);
    if (kind == NATS && next[0] == 'P') write_all(input, "PONG\r\n", 6);
    next = line_end + 1 + (has_payload ? size + 2 : 0);
  }
  return next;
}

static void receive_broker(void) {
  static char buffer[BUFFER_BYTES + 2 * SIZE_MAX_BYTES];
  for (size_t used = 0; received < expected();) {
    ssize_t length = read(input, buffer + used, BUFFER_BYTES + 2 * size - used);
    if (length <= 0) floor_fail("the broker closed the connection");
    char *end = buffer + used + length, *rest = parse(buffer, end);
    memmove(buffer, rest, used = (size_t)(end - rest));
  }
}

static void read_arguments(int argc, char **argv) {
  if (argc != 7) floor_fail("usage: fanout zeromq|nats|redis INDEX SENDERS COUNT SIZE PORT");
  kind = strcmp(argv[1], "nats") == 0 ? NATS : strcmp(argv[1], "redis") == 0 ? REDIS : ZEROMQ;
  own = floor_number("INDEX", argv[2], 0, 999);
  senders = floor_number("SENDERS", argv[3], 1, 999);
  count = floor_number("COUNT", argv[4], 1, 1000000000);
  size = floor_number("SIZE", argv[5], 16, SIZE_MAX_BYTES);
  port = floor_number("PORT", argv[6], 0, 65535);
}

int main(int argc, char **argv) {
  static char address[256] = "-", line[BUFFER_BYTES];
  pthread_t sender;
  read_arguments(argc, argv);
  setlinebuf(stdout);
  kind == ZEROMQ ? open_zeromq(address, sizeof address) : open_broker();
  printf("listening %s\n", address);
  if (!fgets(line, sizeof line, stdin)) return 1;
  subscribe(line);
  printf("ready\n");
  if (!fgets(line, sizeof line, stdin)) return 1;
  if (own < senders) pthread_create(&sender, NULL, kind == ZEROMQ ? send_zeromq : send_broker, NULL);
  kind == ZEROMQ ? receive_zeromq() : receive_broker();
  printf("done %lu intact %d\n", floor_now(), sum == expected() * (count - 1) / 2);
  while (fgets(line, sizeof line, stdin)) continue;
  return 0;
}
