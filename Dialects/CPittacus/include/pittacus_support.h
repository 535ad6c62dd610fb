// System calls for libpittacus, with types that Swift takes without a C library module. Not installed.

#ifndef PITTACUS_SUPPORT_H
#define PITTACUS_SUPPORT_H

#include "pittacus/network.h"

/// A UDP address: an IPv6 one, or an IPv4 one as ::ffff:a.b.c.d, in host order.
typedef struct {
  uint64_t high;
  uint64_t low;
  uint32_t scope;
  uint16_t port;
} ps_endpoint;

/// Reads a socket address; 0, or -1 with errno when it is null, too short or of another family.
int ps_read(const struct sockaddr *address, socklen_t length, ps_endpoint *endpoint);

/// Writes a socket address, of IPv4 when the endpoint is, into room for one of IPv6; its length.
socklen_t ps_write(const ps_endpoint *endpoint, struct sockaddr *address);

/// Opens a UDP socket that does not block, and says where it was bound; -1 with errno on failure.
int ps_open(const struct sockaddr *address, socklen_t length, ps_endpoint *bound);

/// Says from which address datagrams to a peer leave; -1 with errno when none do.
int ps_route(const ps_endpoint *peer, ps_endpoint *own);

/// Sets errno to EADDRNOTAVAIL.
void ps_refuse_address(void);

/// Receives what one call of the system gives: a datagram, or several of one sender, one behind the other. All have
/// `piece` bytes; the last may be shorter. Returns the length of all, or -1 when there is none.
ssize_t ps_receive(int socket, void *bytes, size_t size, ps_endpoint *source, size_t *piece);

/// A datagram on its way out.
typedef struct {
  const void *bytes;
  size_t size;
  ps_endpoint destination;
} ps_datagram;

/// Datagrams that go out in one call.
enum { ps_batch = 64 };

/// Sends up to `ps_batch` datagrams from a socket of the family of their destinations, in order.
/// Returns the number that is done with: fewer than `count` when there is no room now. Those of them that left are
/// added to `left`; the system refused the others for good. `whole` must be 1 at first; a call notes in it whether
/// the system takes a train of datagrams.
int ps_send(int socket, const ps_datagram *datagrams, int count, int *whole, int *left);

/// Nanoseconds on a clock that never goes back.
uint64_t ps_now(void);

/// Milliseconds of the wall clock since 1970.
uint64_t ps_date(void);

/// Bits that nobody can guess, as far as the system has any.
uint64_t ps_entropy(void);

#endif
