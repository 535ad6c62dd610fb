// Checks that libpittacus follows the values in its config.h. PittacusSettingsTests builds the
// library with values that differ from the defaults, and runs this program.

#include <pittacus/config.h>
#include <pittacus/errors.h>
#include <pittacus/gossip.h>

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define CHECK(condition) check(condition, __LINE__, #condition)

// The byte of a datagram that holds its type, two of the types, and the overhead of DATA.
enum { type_offset = 5, type_data = 5, type_status = 6, overhead = 26 };
enum { node_count = 4 };

// The first node is the seed, and sends all messages.
static pittacus_gossip_t *nodes[node_count];
static int received[node_count];
static uint8_t payload[MESSAGE_MAX_SIZE];
// STATUS datagrams that the seed has sent.
static int statuses;

static void check(int condition, int line, const char *text) {
  if (condition) return;
  fprintf(stderr, "settings.c:%d: failed: %s\n", line, text);
  exit(1);
}

static long milliseconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void receive(void *context, pittacus_gossip_t *gossip, const uint8_t *bytes, size_t size) {
  (void)gossip, (void)bytes, (void)size;
  ++*(int *)context;
}

// Returns the type of the next datagram in a node's socket, or -1 if there is none.
static int next_type(int node, int flags) {
  uint8_t header[type_offset + 1];
  int socket = pittacus_gossip_socket_fd(nodes[node]);
  return recv(socket, header, sizeof header, flags | MSG_DONTWAIT) > 0 ? header[type_offset] : -1;
}

// Lets the seed send, the other nodes answer, and the seed read the answers.
static void turn(int count) {
  pittacus_gossip_tick(nodes[0]);
  pittacus_gossip_process_send(nodes[0]);
  for (int node = count - 1; node >= 0; node--) {
    for (int type; (type = next_type(node, MSG_PEEK)) >= 0;) {
      statuses += node > 0 && type == type_status;
      pittacus_gossip_process_receive(nodes[node]);
    }
    if (node > 0) pittacus_gossip_process_send(nodes[node]);
  }
}

static void run(int count, long duration) {
  for (long end = milliseconds() + duration; milliseconds() < end; usleep(1000)) turn(count);
}

static void start(int node) {
  static pt_sockaddr_storage seed;
  pt_socklen_t length = sizeof seed;
  pt_sockaddr_in own = {.sin_family = AF_INET, .sin_addr.s_addr = PT_HTONL(INADDR_LOOPBACK)};
  pittacus_addr_t address = {.addr = (const pt_sockaddr *)&own, .addr_len = sizeof own};
  nodes[node] = pittacus_gossip_create(&address, receive, &received[node]);
  CHECK(nodes[node] != NULL);
  CHECK(pt_get_sock_name(pittacus_gossip_socket_fd(nodes[0]), &seed, &length) == 0);
  address.addr = (const pt_sockaddr *)&seed;
  CHECK(pittacus_gossip_join(nodes[node], &address, 1) == PITTACUS_ERR_NONE);
  for (int round = 0; round < 5; round++) turn(node + 1);
  CHECK(pittacus_gossip_state(nodes[node]) == STATE_CONNECTED);
}

static long private_kilobytes(void) {
  FILE *status = fopen("/proc/self/status", "r");
  CHECK(status != NULL);
  long value = -1;
  for (char line[256]; fgets(line, sizeof line, status) != NULL;) {
    sscanf(line, "RssAnon: %ld", &value);
  }
  fclose(status);
  return value;
}

// Bursts fill the queue and exceed the log. Nothing is lost, and the memory stays small.
static void check_sizes(void) {
  const uint32_t size = MESSAGE_MAX_SIZE - overhead;
  long before = private_kilobytes();
  CHECK(pittacus_gossip_send_data(nodes[0], payload, size + 1) == PITTACUS_ERR_BUFFER_NOT_ENOUGH);
  for (int burst = 1; burst <= 50; burst++) {
    for (int count = 0; count < MAX_OUTPUT_MESSAGES; count++) {
      CHECK(pittacus_gossip_send_data(nodes[0], payload, size) == PITTACUS_ERR_NONE);
    }
    CHECK(pittacus_gossip_send_data(nodes[0], payload, size) == PITTACUS_ERR_BUFFER_NOT_ENOUGH);
    turn(2);
    CHECK(received[1] == burst * MAX_OUTPUT_MESSAGES);
  }
  // The two nodes would grow by 2 MB with the default sizes.
  CHECK(private_kilobytes() - before < 200);
}

// A member that does not acknowledge is sent the message again.
static void check_retries(void) {
  CHECK(pittacus_gossip_send_data(nodes[0], payload, 1) == PITTACUS_ERR_NONE);
  int copies = 0;
  for (int round = 0; round < 10 * MESSAGE_RETRY_ATTEMPTS; round++) {
    pittacus_gossip_process_send(nodes[0]);
    for (int type; (type = next_type(1, 0)) >= 0;) copies += type == type_data;
    if (round == 0) CHECK(copies == 1);
    usleep(MESSAGE_RETRY_INTERVAL * 1000 / 4);
  }
  CHECK(copies == MESSAGE_RETRY_ATTEMPTS);
}

// In each tick interval, MESSAGE_RUMOR_FACTOR members are sent a STATUS.
static void check_rounds(void) {
  const int rounds = 10;
  run(node_count, 3 * GOSSIP_TICK_INTERVAL);
  statuses = 0;
  long begin = milliseconds();
  while (statuses < rounds * MESSAGE_RUMOR_FACTOR) {
    CHECK(milliseconds() - begin < 5 * rounds * GOSSIP_TICK_INTERVAL);
    run(node_count, 1);
  }
  CHECK(milliseconds() - begin > rounds * GOSSIP_TICK_INTERVAL / 2);
}

int main(void) {
  for (int node = 0; node < node_count; node++) start(node);
  check_rounds();
  for (int node = 0; node < node_count; node++) pittacus_gossip_destroy(nodes[node]);
  for (int node = 0; node < 2; node++) start(node);
  check_sizes();
  check_retries();
  return 0;
}
