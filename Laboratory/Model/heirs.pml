// Leaving: an heir is a neighbour that has answered LEAVING with STAYING, and whose digest shows that it received the message.
//
// Member 0 has a message, and the last member is still joining. Each member may leave at any time, and one without an heir reports
// the message. A join may fail; that member ends without a handover. Once nobody joins or leaves, the message is at a connected
// member, or was reported.
//
//   LISTED    every neighbour that is listed as alive counts as staying
//   JOINING   a member answers STAYING while it joins
//   SKIPPED   a number that a floor has passed by a gap or by the start counts as received
//   EARLIER   a leaving member answers only for what it had when it began to leave
//
// Left out, and what is assumed instead:
// - timers and lost datagrams: any step may be omitted, and a leaving member may end at any time.
// - delays: an answer or a digest counts from the moment that it is sent, however old it is by the end.
// - crashes, and logs that drop the message: floors.pml has the latter.
// - more than one message, and a member that joins again.

#define N 3
#define bit(i) (1 << (i))
#define has(set, i) ((set) & bit(i))
#define ALL (bit(N) - 1)
#define running (joining | connected | leaving)
#ifdef JOINING
#define answering (connected | joining)
#else
#define answering connected
#endif
#ifdef SKIPPED
#define showing (received | skipped)
#else
#define showing received
#endif
#ifdef EARLIER
#define responsible hadBefore
#else
#define responsible received
#endif

// Sets of members.
byte joining = bit(N - 1), connected = ALL - bit(N - 1), leaving;
byte received = bit(0), skipped;
byte hadBefore;   // they had received the message when they began to leave
byte staying[N];  // by leaving member: the neighbours that it takes to stay,
byte holding[N];  // and those whose digests show the message
bool reported;

inline beginLeaving(i) {
  connected = connected & ~bit(i); leaving = leaving | bit(i);
#ifdef EARLIER
  hadBefore = hadBefore | received & bit(i);
#endif
#ifdef LISTED
  staying[i] = (connected | leaving) & ~bit(i);
#endif
  printf("MSC: %d sends LEAVING\n", i)
}

inline finishLeaving(i) {
  if
  :: has(responsible, i) && !(staying[i] & holding[i]) -> reported = 1; printf("MSC: %d reports the message, and ends\n", i)
  :: else -> printf("MSC: %d ends\n", i)
  fi;
  leaving = leaving & ~bit(i); staying[i] = 0; holding[i] = 0
}

#define lacks(i) (has(running, i) && !has(received | skipped, i))

#define member(i) \
  :: atomic { lacks(i) && (received & running) -> received = received | bit(i); printf("MSC: %d receives the message\n", i) } \
  :: atomic { lacks(i) -> skipped = skipped | bit(i); printf("MSC: %d skips its number\n", i) } \
  :: atomic { has(connected, i) -> beginLeaving(i) } \
  :: atomic { has(leaving, i) -> finishLeaving(i) } \
  neighbour(i, (i + 1) % N) \
  neighbour(i, (i + 2) % N)

#define neighbour(i, j) \
  :: atomic { \
    has(leaving, i) && has(answering & ~staying[i], j) -> \
    staying[i] = staying[i] | bit(j); printf("MSC: %d answers %d with STAYING\n", j, i) } \
  :: atomic { \
    has(leaving, i) && has(running & showing & ~holding[i], j) -> \
    holding[i] = holding[i] | bit(j); printf("MSC: a digest of %d shows the message to %d\n", j, i) }

init {
end:
  do
  member(0)
  member(1)
  member(2)
  :: atomic { joining -> connected = connected | joining; joining = 0; printf("MSC: %d is connected\n", N - 1) }
  :: atomic { joining -> joining = 0; printf("MSC: the join of %d fails\n", N - 1) }
  :: atomic { !joining && !leaving -> assert(reported || (received & connected)) }
  od
}
