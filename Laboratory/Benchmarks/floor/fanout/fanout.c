// One process of a fan-out through another system. `FanOutRole.swift` is the same for Grapevine.
//
// Usage: fanout-SYSTEM flood|steady|ask INDEX MEMBERS SENDERS COUNT SHORTEST SIZE PORT. The processes below SENDERS send
// COUNT messages each, of SHORTEST to SIZE bytes: as fast as they can, one each millisecond, or one after each answer. It
// prints "listening ADDRESS", reads the senders' addresses, prints "ready", sends after the next line, and prints "done TIME
// intact 1 median NANOSECONDS" when it has the messages of all other senders. A message begins with its number and, unless it
// is in a flood, its time.

#define _GNU_SOURCE
#include "fanout.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct fanout fanout;
static _Atomic uint64_t received, awaited;
static uint64_t sum, *delays;
static sem_t arrived;

static uint64_t expected(void) { return (fanout.senders - (fanout.own < fanout.senders)) * fanout.count; }

bool fanout_answers(void) { return fanout.pace == ASK && fanout.own == 1; }

void fanout_take(const void *payload) {
  uint64_t head[2], before = atomic_load_explicit(&received, memory_order_relaxed);
  memcpy(head, payload, sizeof head);
  sum += head[0];
  if (delays && before < expected()) delays[before] = floor_now() - head[1];
  atomic_store_explicit(&received, before + 1, memory_order_release);
  if (before + 1 == awaited) sem_post(&arrived);
}

void fanout_wait(void) { sem_wait(&arrived); }

static void receive_awaited(void) {
  while (received < awaited) system_receive();
}

static void *send_all(void *unused) {
  static char payload[FANOUT_SIZE_MAX];
  uint64_t start = floor_now();
  for (uint64_t number = 0; number < fanout.count; number++) {
    uint64_t due = start + number * 1000000;
    struct timespec time = {.tv_sec = (time_t)(due / 1000000000), .tv_nsec = (long)(due % 1000000000)};
    if (fanout.pace == STEADY) clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL);
    if (fanout.pace == ASK) awaited = number + 1;
    uint64_t head[2] = {number, fanout.pace == FLOOD ? 0 : floor_now()};
    memcpy(payload, head, sizeof head);
    system_publish(payload, fanout.shortest + (number * 2654435761 >> 12) % (fanout.size - fanout.shortest + 1));
    if (fanout.pace != FLOOD || number + 1 == fanout.count) system_flush();
    if (fanout.pace == ASK) receive_awaited();
  }
  return unused;
}

static int compare(const void *first, const void *second) {
  uint64_t left = *(const uint64_t *)first, right = *(const uint64_t *)second;
  return (left > right) - (left < right);
}

static uint64_t median_delay(void) {
  if (!delays) return 0;
  qsort(delays, expected(), sizeof *delays, compare);
  return delays[expected() / 2];
}

static void read_arguments(int argc, char **argv) {
  if (argc != 9) floor_fail("usage: fanout-SYSTEM flood|steady|ask INDEX MEMBERS SENDERS COUNT SHORTEST SIZE PORT");
  fanout.pace = strcmp(argv[1], "steady") == 0 ? STEADY : strcmp(argv[1], "ask") == 0 ? ASK : FLOOD;
  fanout.own = floor_number("INDEX", argv[2], 0, 999);
  fanout.members = floor_number("MEMBERS", argv[3], 2, 999);
  fanout.senders = floor_number("SENDERS", argv[4], 1, 999);
  fanout.count = floor_number("COUNT", argv[5], 1, 1000000000);
  fanout.shortest = floor_number("SHORTEST", argv[6], 16, FANOUT_SIZE_MAX);
  fanout.size = floor_number("SIZE", argv[7], fanout.shortest, FANOUT_SIZE_MAX);
  fanout.port = floor_number("PORT", argv[8], 0, 65535);
}

int main(int argc, char **argv) {
  static char address[256] = "-", line[65536];
  pthread_t sender;
  read_arguments(argc, argv);
  setlinebuf(stdout);
  sem_init(&arrived, 0, 0);
  awaited = expected();
  if (fanout.pace != FLOOD) delays = calloc(expected() + 1, sizeof *delays);
  system_open(address, sizeof address);
  printf("listening %s\n", address);
  if (!fgets(line, sizeof line, stdin)) return 1;
  system_subscribe(line);
  printf("ready\n");
  if (!fgets(line, sizeof line, stdin)) return 1;
  if (fanout.pace == ASK && fanout.own == 0) send_all(NULL);
  if (fanout.pace != ASK && fanout.own < fanout.senders) pthread_create(&sender, NULL, send_all, NULL);
  receive_awaited();
  uint64_t end = floor_now();
  printf("done %lu intact %d median %lu\n", end, sum == expected() * (fanout.count - 1) / 2, median_delay());
  while (fgets(line, sizeof line, stdin)) continue;
  _Exit(0);
}
