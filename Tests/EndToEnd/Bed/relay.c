// Delays, reorders and drops the packets of a tun device. It needs no netem in the kernel.
//
//   relay NAME:DELAY_US:JITTER_US:REORDERS:LOSS_PPM
//
// Each packet that leaves the device is written back to it later, or dropped. The relay prints "ready" once the device
// is open. At the end of its input it prints two counts: packets passed, and those of them that were late.

#define _GNU_SOURCE 1
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include <linux/if_tun.h>

enum { packets_limit = 1 << 18, mtu = 1500, batch_size = 64, million = 1000000, late_us = 5000 };

/// One direction of a link. Times are in microseconds, and the loss is in parts per million.
typedef struct {
  int device;
  int delay, jitter, reorders, loss;
  int64_t last_due;
} Direction;

typedef struct {
  int64_t due;
  /// Keeps the order of packets that are due at the same time.
  int64_t number;
  ssize_t length;
  char bytes[mtu];
} Packet;

/// The queued packets, as a binary heap with the earliest first.
static Packet *heap[packets_limit];
static int queued;
static long passed, late;

static int64_t now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (int64_t)time.tv_sec * million + time.tv_nsec / 1000;
}

static bool is_before(const Packet *a, const Packet *b) {
  return a->due != b->due ? a->due < b->due : a->number < b->number;
}

static void push(Packet *packet) {
  int index = queued++;
  for (; index > 0 && is_before(packet, heap[(index - 1) / 2]); index = (index - 1) / 2) {
    heap[index] = heap[(index - 1) / 2];
  }
  heap[index] = packet;
}

static Packet *pop(void) {
  Packet *first = heap[0], *last = heap[--queued];
  int index = 0;
  for (int child; (child = 2 * index + 1) < queued; index = child) {
    if (child + 1 < queued && is_before(heap[child + 1], heap[child])) child++;
    if (!is_before(heap[child], last)) break;
    heap[index] = heap[child];
  }
  heap[index] = last;
  return first;
}

/// Queues a copy of the packet with the direction's delay.
static void schedule(const Packet *packet, Direction *direction) {
  static int64_t number;
  Packet *copy = malloc(sizeof *copy);
  if (!copy) return;
  *copy = *packet;
  copy->number = number++;
  copy->due = now() + direction->delay + lrand48() % (direction->jitter + 1);
  if (!direction->reorders && copy->due < direction->last_due) copy->due = direction->last_due;
  direction->last_due = copy->due;
  push(copy);
}

/// Reads one batch at most, so that a flood does not delay the packets that are due.
static void receive(Direction *direction) {
  static Packet packet;
  for (int count = 0; count < batch_size; count++) {
    packet.length = read(direction->device, packet.bytes, mtu);
    if (packet.length <= 0) return;
    if (queued < packets_limit && lrand48() % million >= direction->loss) schedule(&packet, direction);
  }
}

static void send_due_packets(int device) {
  for (int64_t behind; queued > 0 && (behind = now() - heap[0]->due) >= 0;) {
    Packet *packet = pop();
    passed += write(device, packet->bytes, (size_t)packet->length) > 0;
    late += behind > late_us;
    free(packet);
  }
}

static struct timespec time_until_due(void) {
  int64_t left = queued > 0 ? heap[0]->due - now() : million;
  if (left < 0) left = 0;
  return (struct timespec){.tv_sec = left / million, .tv_nsec = left % million * 1000};
}

/// Parses an argument and opens its device, or exits with a message.
static Direction open_direction(const char *argument) {
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  Direction direction = {0};
  int fields = sscanf(argument, "%15[^:]:%d:%d:%d:%d", request.ifr_name, &direction.delay, &direction.jitter,
                      &direction.reorders, &direction.loss);
  if (fields != 5 || direction.jitter < 0) {
    fprintf(stderr, "relay: expected NAME:DELAY_US:JITTER_US:REORDERS:LOSS_PPM, but got \"%s\"\n", argument);
    exit(1);
  }
  direction.device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (direction.device < 0 || ioctl(direction.device, TUNSETIFF, &request) != 0) {
    perror(argument);
    exit(1);
  }
  return direction;
}

int main(int count, char **arguments) {
  Direction direction = open_direction(count == 2 ? arguments[1] : "");
  struct pollfd files[] = {{.fd = STDIN_FILENO, .events = POLLIN}, {.fd = direction.device, .events = POLLIN}};
  srand48((long)now());
  prctl(PR_SET_TIMERSLACK, 1000);
  dprintf(STDOUT_FILENO, "ready\n");
  while (files[0].revents == 0) {
    struct timespec timeout = time_until_due();
    ppoll(files, 2, &timeout, NULL);
    if (files[1].revents) receive(&direction);
    send_due_packets(direction.device);
  }
  printf("%ld %ld\n", passed, late);
  return 0;
}
