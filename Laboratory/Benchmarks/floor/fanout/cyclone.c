// A fan-out through Cyclone DDS: reliable, keep-all, UDP unicast on loopback, and writes batched until they are flushed.
// Readers are listeners on its receiving thread. Source: "Configuration Guide" of Cyclone DDS 0.10.

#include <dds/dds.h>
#include <stdio.h>

#include "Sample.h"
#include "fanout.h"

enum { BATCH = 64 };

static dds_entity_t participant, writer;
static dds_qos_t *qos;

static dds_entity_t checked(dds_entity_t entity) {
  if (entity < 0) floor_fail(dds_strretcode(entity));
  return entity;
}

static dds_entity_t topic(uint64_t sender) {
  char name[32];
  snprintf(name, sizeof name, "c%lu", sender);
  return checked(dds_create_topic(participant, fanout.size == 64 ? &Small_desc : &Kilo_desc, name, NULL, NULL));
}

static void on_data(dds_entity_t reader, void *unused) {
  dds_sample_info_t infos[BATCH];
  (void)unused;
  for (int count = BATCH; count == BATCH;) {
    void *samples[BATCH] = {NULL};
    count = dds_take(reader, samples, infos, BATCH, BATCH);
    for (int index = 0; index < count; index++) {
      if (!infos[index].valid_data) continue;
      if (fanout_answers()) system_publish(samples[index], fanout.size), system_flush();
      fanout_take(samples[index]);
    }
    if (count > 0) dds_return_loan(reader, samples, count);
  }
}

void system_open(char *address, size_t length) {
  char text[1024];
  (void)address, (void)length;
  if (fanout.size != 64 && fanout.size != 1024) floor_fail("SIZE is 64 or 1024");
  snprintf(text, sizeof text,
           "<General><Interfaces><NetworkInterface address=\"127.0.0.1\"/></Interfaces>"
           "<AllowMulticast>false</AllowMulticast><MaxMessageSize>65000B</MaxMessageSize></General>"
           "<Discovery><ParticipantIndex>auto</ParticipantIndex><MaxAutoParticipantIndex>%lu</MaxAutoParticipantIndex>"
           "<Peers><Peer address=\"127.0.0.1\"/></Peers></Discovery>"
           "<Internal><WriteBatch>true</WriteBatch><SocketReceiveBufferSize max=\"4MB\"/></Internal>",
           fanout.members);
  // The domain selects the ports; this one is apart from the default, which other programs use.
  checked(dds_create_domain(77, text));
  participant = checked(dds_create_participant(77, NULL, NULL));
  qos = dds_create_qos();
  dds_qset_reliability(qos, DDS_RELIABILITY_RELIABLE, DDS_SECS(30));
  // A listener that answers must not block in a write, as in `ddsperf`.
  dds_qset_history(qos, fanout.pace == ASK ? DDS_HISTORY_KEEP_LAST : DDS_HISTORY_KEEP_ALL, 1);
  if (fanout.own < fanout.senders) writer = checked(dds_create_writer(participant, topic(fanout.own), qos, NULL));
}

void system_subscribe(char *line) {
  dds_listener_t *listener = dds_create_listener(NULL);
  (void)line;
  dds_lset_data_available(listener, on_data);
  for (uint64_t sender = 0; sender < fanout.senders; sender++)
    if (sender != fanout.own) checked(dds_create_reader(participant, topic(sender), qos, listener));
  dds_delete_listener(listener);
}

void system_publish(const char *payload, size_t size) {
  (void)size;
  checked(dds_write(writer, payload));
}

void system_flush(void) { dds_write_flush(writer); }

void system_receive(void) { fanout_wait(); }
