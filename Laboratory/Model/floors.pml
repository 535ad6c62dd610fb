// The floor of a stream: it passes a number by a delivery, by a gap, or because the number is at most the stream's start.
//
// Member 0 sends. Member 1 is connected from the beginning, and member 2 connects at any time, with or without a link to the sender.
// Pushes, digests and confirmations may be lost, and a log keeps one message. Once nothing is pending, each connected member has
// delivered or reported every message that was sent after it connected.
//
//   NO_GAP       a floor follows that of a neighbour without a gap
//   MAJORITY     a floor is believed only when most neighbours have announced it
//   ONCE         a floor is announced once on a link, confirmed or not
//   FIRST_HEARD  the start is the first number that a newcomer hears of
//
// Left out, and what is assumed instead:
// - timers: a gap may be reported at any time, also while a log still has the message.
// - links that fail for good: a digest that is repeated arrives in the end.
// - restarts, forgotten streams, clusters that meet: there is one stream, and all members keep its floor.
// - wrong floors: no member announces a number that was not sent.
// - more than two messages: the second one evicts the first from a log.

#define N 3
#define MESSAGES 2
#define bit(n) (1 << (n))
#define has(set, n) ((set) & bit(n))
#define max(a, b) ((a) > (b) -> (a) : (b))
#define heard(i, j) heards[(i) * N + (j)]        // the floor of j, as i knows it
#define settled(i, j) settleds[(i) * N + (j)]    // the floor that i no longer announces to j
#define linked(i, j) ((i) + (j) == 1 || connected && ((i) + (j) == 3 || !isFar))
#define claims(i, j) (heard(i, j) > floor[i])
#ifdef MAJORITY
#define believes(i) (2 * (claims(i, 0) + claims(i, 3 - (i))) > linked(i, 0) + linked(i, 3 - (i)))
#else
#define believes(i) (claims(i, 0) || claims(i, 3 - (i)))
#endif
#define lacks(i, j) (linked(i, j) && log[j] > floor[i] && !has(delivered[i], log[j]))
#define announces(i, j) (linked(i, j) && settled(i, j) < floor[i])
#define isPending(i, j) (announces(j, i) || lacks(i, j) && heard(i, j) >= log[j])
#define isQuiet(i) (!isPending(i, 0) && !isPending(i, 3 - (i)) && !believes(i))
#define isInformed(i) (!(due[i] & ~(delivered[i] | reported[i])))

byte floor[N];                           // that of the sender is the number of its last message
byte log[N];                             // the number of the message that a member keeps; 0 for none
byte due[N], delivered[N], reported[N];  // sets of numbers
byte heards[N * N], settleds[N * N];
bool connected;                          // member 2
bool isFar;                              // it has no link to the sender
bool hasStart;

// Moves a floor past the messages that were delivered ahead of it.
inline advance(i) {
  do :: has(delivered[i], floor[i] + 1) -> floor[i]++ :: else -> break od
}

inline begin() {
  hasStart = 1;
  printf("MSC: the stream of 2 starts after %d\n", floor[2])
}

inline hearOf(i, number) {
  if :: i == 2 && !hasStart -> floor[2] = number; begin() :: else fi
}

inline send() {
  floor[0]++; log[0] = floor[0];
  due[1] = due[1] | bit(floor[0]);
  if :: connected -> due[2] = due[2] | bit(floor[0]) :: else fi;
  printf("MSC: 0 sends %d\n", floor[0])
}

inline connect(j) {
  connected = 1;
  printf("MSC: 2 connects to %d\n", j);
#ifndef FIRST_HEARD
  floor[2] = max(floor[j], log[j]); floor[2] = max(floor[2], heard(j, 0));
  begin()
#endif
}

// A push, or the answer to a request.
inline deliver(i, j) {
  hearOf(i, log[j] - 1);
  assert(!has(reported[i], log[j]));
  delivered[i] = delivered[i] | bit(log[j]); log[i] = log[j];
  printf("MSC: %d delivers %d\n", i, log[j]);
  advance(i)
}

inline announce(j, i) {
  if
  :: hearOf(i, floor[j]); heard(i, j) = floor[j];
    printf("MSC: %d hears of the floor %d of %d\n", i, floor[j], j);
    if :: settled(j, i) = floor[j] :: printf("MSC: the confirmation is lost\n") fi
  :: printf("MSC: a digest from %d to %d is lost\n", j, i)
  fi;
#ifdef ONCE
  settled(j, i) = floor[j]
#endif
}

inline pass(i) {
  floor[i]++;
  assert(floor[i] <= floor[0]);
#ifdef NO_GAP
  printf("MSC: %d skips %d\n", i, floor[i]);
#else
  reported[i] = reported[i] | bit(floor[i]);
  printf("MSC: %d reports a gap for %d\n", i, floor[i]);
#endif
  advance(i)
}

#define link(i, j) \
  :: atomic { lacks(i, j) -> deliver(i, j) } \
  :: atomic { announces(j, i) -> announce(j, i) }

init {
  if :: isFar = 1 :: isFar = 0 fi;
end:
  do
  :: atomic { floor[0] < MESSAGES -> send() }
  :: atomic { !connected && !isFar -> connect(0) }
  :: atomic { !connected -> connect(1) }
  link(1, 0)
  link(1, 2)
  link(2, 0)
  link(2, 1)
  :: atomic { believes(1) -> pass(1) }
  :: atomic { believes(2) -> pass(2) }
  :: atomic { isQuiet(1) && isQuiet(2) -> assert(isInformed(1) && isInformed(2)) }
  od
}
