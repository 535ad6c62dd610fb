// The values that the library was built with. To change one, build the library again, as in
// `make install PARTS=libpittacus DATA_LOG_SIZE=25`. Defining another value in your program does not change
// the library.

#ifndef PITTACUS_CONFIG_H
#define PITTACUS_CONFIG_H

/// The version in member records. It cannot be changed, and no node checks it.
#ifndef PROTOCOL_VERSION
#define PROTOCOL_VERSION 0x01
#endif

/// Milliseconds between two attempts to deliver a message.
#ifndef MESSAGE_RETRY_INTERVAL
#define MESSAGE_RETRY_INTERVAL 10000
#endif

/// Attempts to deliver a message.
#ifndef MESSAGE_RETRY_ATTEMPTS
#define MESSAGE_RETRY_ATTEMPTS 3
#endif

/// Members that a message is passed on to.
#ifndef MESSAGE_RUMOR_FACTOR
#define MESSAGE_RUMOR_FACTOR 3
#endif

/// The longest datagram in bytes; a payload has 26 fewer.
#ifndef MESSAGE_MAX_SIZE
#define MESSAGE_MAX_SIZE 512
#endif

/// Messages that pittacus_gossip_send_data() accepts between two calls of pittacus_gossip_process_send().
/// Rounded up to a power of two, it is also the number of datagrams that can wait for an acknowledgement.
#ifndef MAX_OUTPUT_MESSAGES
#define MAX_OUTPUT_MESSAGES 4096
#endif

/// Milliseconds between two rounds of STATUS, and the most that pittacus_gossip_tick() returns.
#ifndef GOSSIP_TICK_INTERVAL
#define GOSSIP_TICK_INTERVAL 1000
#endif

/// Messages that are kept for members that missed them.
#ifndef DATA_LOG_SIZE
#define DATA_LOG_SIZE 4096
#endif

/// The limit for the payloads of those messages, in bytes. A build that sets DATA_LOG_SIZE has room for that
/// many messages of the maximum size. The original has no such value.
#ifndef DATA_LOG_BYTES
#define DATA_LOG_BYTES 524288
#endif

#endif
