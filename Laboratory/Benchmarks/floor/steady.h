// What the clients of the benchmark `steady` and its floor agree on.

#ifndef STEADY_H
#define STEADY_H

/// A message is a line of text. On the wire, CR and LF follow it.
enum { MESSAGE_BYTES = 400, LINE_BYTES = MESSAGE_BYTES + 2, SERVERS_MAX = 32 };

#endif
