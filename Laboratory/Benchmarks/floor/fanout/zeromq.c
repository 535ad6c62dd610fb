// A fan-out through PUB and SUB sockets of ZeroMQ.

#include <string.h>
#include <zmq.h>

#include "fanout.h"

static void *publisher, *subscriber;

/// Opens the sockets without high-water marks, at which PUB drops messages: zmq_socket(3).
void system_open(char *address, size_t length) {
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

void system_subscribe(char *line) {
  for (uint64_t sender = 0; sender < fanout.senders; sender++) {
    const char *address = strtok(sender == 0 ? line : NULL, " \n");
    if (sender != fanout.own && zmq_connect(subscriber, address) != 0) floor_fail_errno("zmq_connect");
  }
}

void system_publish(const char *payload, size_t size) {
  if (zmq_send(publisher, payload, size, 0) < 0) floor_fail_errno("zmq_send");
}

void system_flush(void) {}

void system_receive(void) {
  static char payload[FANOUT_SIZE_MAX];
  if (zmq_recv(subscriber, payload, fanout.size, 0) < 0) floor_fail_errno("zmq_recv");
  fanout_take(payload);
  if (fanout_answers()) system_publish(payload, fanout.size);
}
