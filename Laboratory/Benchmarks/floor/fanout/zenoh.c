// A fan-out from one sender through Zenoh's peers: TCP on loopback, no scouting, and blocking instead of dropping. Questions
// are queries. Readers are callbacks on its receiving thread. Source: the reference of zenoh-c 1.7.

#include <stdio.h>
#include <zenoh.h>

#include "fanout.h"

static z_owned_session_t session;
static z_owned_publisher_t publisher;
static z_owned_querier_t querier;
static z_view_keyexpr_t key;

static void check(z_result_t result, const char *what) {
  if (result != 0) floor_fail(what);
}

static void take(const z_loaned_bytes_t *bytes) {
  uint8_t head[16];
  z_bytes_reader_t reader = z_bytes_get_reader(bytes);
  z_bytes_reader_read(&reader, head, sizeof head);
  fanout_take(head);
}

static void on_sample(z_loaned_sample_t *sample, void *unused) { (void)unused, take(z_sample_payload(sample)); }

static void on_reply(z_loaned_reply_t *reply, void *unused) {
  (void)unused;
  if (!z_reply_is_ok(reply)) floor_fail("a query failed");
  take(z_sample_payload(z_reply_ok(reply)));
}

static void on_query(z_loaned_query_t *query, void *unused) {
  z_owned_bytes_t bytes;
  (void)unused;
  z_bytes_clone(&bytes, z_query_payload(query));
  z_query_reply(query, z_query_keyexpr(query), z_move(bytes), NULL);
  take(z_query_payload(query));
}

static void set(z_owned_config_t *config, const char *name, const char *value) {
  check(zc_config_insert_json5(z_loan_mut(*config), name, value), name);
}

void system_open(char *address, size_t length) {
  z_owned_config_t config;
  char sender[64];
  (void)address, (void)length;
  snprintf(sender, sizeof sender, "['tcp/127.0.0.1:%lu']", fanout.port);
  z_config_default(&config);
  set(&config, "mode", "'peer'");
  set(&config, "scouting/multicast/enabled", "false");
  set(&config, "scouting/gossip/enabled", "false");
  set(&config, "transport/shared_memory/enabled", "false");
  set(&config, "connect/retry", "{period_init_ms: 100, period_max_ms: 200, period_increase_factor: 2}");
  set(&config, "listen/endpoints", fanout.own == 0 ? sender : "[]");
  set(&config, "connect/endpoints", fanout.own == 0 ? "[]" : sender);
  check(z_open(&session, z_move(config), NULL), "z_open");
  z_view_keyexpr_from_str(&key, "c0");
}

static void declare_sender(void) {
  z_publisher_options_t publishing;
  z_querier_options_t querying;
  z_publisher_options_default(&publishing);
  z_querier_options_default(&querying);
  publishing.congestion_control = Z_CONGESTION_CONTROL_BLOCK;
  querying.consolidation = z_query_consolidation_none();
  check(z_declare_publisher(z_loan(session), &publisher, z_loan(key), &publishing), "publisher");
  check(z_declare_querier(z_loan(session), &querier, z_loan(key), &querying), "querier");
}

void system_subscribe(char *line) {
  z_owned_closure_sample_t samples;
  z_owned_closure_query_t queries;
  (void)line;
  if (fanout.own == 0) {
    declare_sender();
    return;
  }
  z_closure(&samples, on_sample, NULL, NULL);
  z_closure(&queries, on_query, NULL, NULL);
  check(z_declare_background_subscriber(z_loan(session), z_loan(key), z_move(samples), NULL), "subscriber");
  check(z_declare_background_queryable(z_loan(session), z_loan(key), z_move(queries), NULL), "queryable");
}

void system_publish(const char *payload, size_t size) {
  z_owned_bytes_t bytes;
  z_bytes_copy_from_buf(&bytes, (const uint8_t *)payload, size);
  if (fanout.pace != ASK) {
    check(z_publisher_put(z_loan(publisher), z_move(bytes), NULL), "put");
    return;
  }
  z_owned_closure_reply_t replies;
  z_querier_get_options_t options;
  z_querier_get_options_default(&options);
  options.payload = z_move(bytes);
  z_closure(&replies, on_reply, NULL, NULL);
  check(z_querier_get(z_loan(querier), "", z_move(replies), &options), "get");
}

void system_flush(void) {}

void system_receive(void) { fanout_wait(); }
