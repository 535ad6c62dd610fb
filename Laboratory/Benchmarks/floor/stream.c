// How long some bytes take to another process over one TCP connection on loopback, in plain C.
//
// The child reads all bytes of a round into one buffer, which it reuses, and answers with one byte.
//
//   stream --bytes N --rounds N    one line of JSON

#define _GNU_SOURCE 1
#include "floor.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool receive_all(int connection, char *bytes, size_t count) {
  for (size_t done = 0; done < count;) {
    ssize_t part = read(connection, bytes + done, count - done);
    if (part <= 0) return false;
    done += (size_t)part;
  }
  return true;
}

static void send_all(int connection, const char *bytes, size_t count) {
  for (size_t done = 0; done < count;) {
    ssize_t part = write(connection, bytes + done, count - done);
    if (part <= 0) floor_fail_errno("write");
    done += (size_t)part;
  }
}

static int compare(const void *left, const void *right) {
  uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;
  return (a > b) - (a < b);
}

static int listen_on_loopback(void) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  int listener = socket(AF_INET, SOCK_STREAM, 0);
  if (listener < 0 || bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 1) != 0)
    floor_fail_errno("listen");
  return listener;
}

static _Noreturn void serve(int listener, char *bytes, size_t count) {
  int connection = accept(listener, NULL, NULL);
  while (receive_all(connection, bytes, count)) send_all(connection, bytes, 1);
  _exit(0);
}

int main(int argc, char **argv) {
  if (argc != 5 || strcmp(argv[1], "--bytes") != 0 || strcmp(argv[3], "--rounds") != 0)
    floor_fail("usage: stream --bytes N --rounds N");
  size_t count = floor_number("--bytes", argv[2], 1, 1 << 30), rounds = floor_number("--rounds", argv[4], 1, 100000);
  char *bytes = malloc(count);
  uint64_t *times = calloc(rounds, sizeof *times);
  if (bytes == NULL || times == NULL) floor_fail("no memory");
  memset(bytes, 7, count);
  int listener = listen_on_loopback();
  struct sockaddr_in address = floor_address(listener);
  if (floor_fork() == 0) serve(listener, bytes, count);
  int connection = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(connection, (struct sockaddr *)&address, sizeof address) != 0) floor_fail_errno("connect");
  for (size_t round = 0; round < rounds; round++) {
    uint64_t start = floor_now();
    char answer;
    send_all(connection, bytes, count);
    if (!receive_all(connection, &answer, 1)) floor_fail("the child has ended");
    times[round] = floor_now() - start;
  }
  close(connection);
  floor_end_child();
  qsort(times, rounds, sizeof *times, compare);
  printf("{\"bytes\":%zu,\"medianNanoseconds\":%llu}\n", count, (unsigned long long)times[rounds / 2]);
  return 0;
}
