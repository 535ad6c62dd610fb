// The interface between one process of a fan-out and the system that carries its messages.

#ifndef FANOUT_H
#define FANOUT_H

#include "../floor.h"

enum { FANOUT_SIZE_MAX = 262144 };

/// The arguments of the process. With `ASK`, process 0 asks and process 1 answers.
struct fanout {
  enum { FLOOD, STEADY, ASK } pace;
  uint64_t own, members, senders, count, port;
  /// The lengths of messages.
  uint64_t shortest, size;
};
extern struct fanout fanout;

/// Counts a message or an answer. One thread at a time calls it.
void fanout_take(const void *payload);
/// Waits until the awaited messages were taken: `system_receive` for a system with threads of its own.
void fanout_wait(void);
/// Whether this process answers each message with its bytes.
bool fanout_answers(void);

/// Starts the system, and may replace the address that others connect to.
void system_open(char *address, size_t length);
/// Subscribes to every other sender, whose addresses are the words of a line.
void system_subscribe(char *line);
/// Queues a message, and sends what is queued.
void system_publish(const char *payload, size_t size);
void system_flush(void);
/// Returns when it has taken some messages.
void system_receive(void);

#endif
