// Dating writes while clocks are behind: NeighbourClocks.swift and HybridClock.swift.
//
// Three members start with a stored tuple and an old time of day. A tick is 10 seconds.
//
//   OLD_DATES   a member dates versions of the future anew, as written now, a tick after it met another
//   LONG_OFF    all members were off for longer than the horizon; a removal ends the tuple
//   OLD_AGE     a removal is as old as its date says, also when the clock was set right since
//
// Left out, and what is assumed instead:
// - the horizon, except in long-outage: tombstones last.
// - clocks that are ahead or set back: clocks are behind, then right.
// - members without a store, votes on the right time: each member goes by its own store.
// - restarts, partitions: a member that has started keeps running and reaches all others.
// - more than one key, more than two writes or removals.

#define N 3
#ifndef TICKS
#define TICKS 3
#endif
#ifndef WRITES
#define WRITES 2       // writes and removals: the order of versions treats them alike
#endif
#define SKEW 1
#define STORED (TICKS + SKEW + 1)           // date of the stored tuple, which old clocks do not reach
#define RIGHT (STORED + TICKS + WRITES + 4) // the right time at the start, later than all that old clocks may date

byte now;
byte written = 1;
byte replaced[WRITES + 2];   // by version: a set of those that it replaced, directly or not
bool up[N], right[N], met[N];
byte clock[N];               // that by which the member dates writes and accepts those of others
byte map[N], date[N];
byte writer[N];              // decides between equal dates
byte k, v;
#ifdef LONG_OFF
bool tomb[WRITES + 2];
bool shared;                 // two members with right clocks had equal maps: `sharedAt` is right
#ifdef OLD_AGE
#define isOver(i) (tomb[map[i]] && date[i] < RIGHT)
#else
#define isOver(i) 0
#endif
#define isRight(i) (up[i] && right[i])
#define agrees(i, j) (isRight(i) && isRight(j) && map[i] == map[j])
#define hasRightNeighbour(i) (isRight((i + 1) % N) || isRight((i + 2) % N))
#define isWanted(i, j) (map[j] && (map[i] || !isOver(j)))
#else
#define isWanted(i, j) 1
#endif

#define max(a, b) ((a) > (b) -> (a) : (b))
#define accepts(i, d) ((d) <= clock[i] + SKEW)
#define isNews(i, j) \
  (date[j] > date[i] || date[j] == date[i] && (writer[j] > writer[i] || writer[j] == writer[i] && map[j] > map[i]))
#define isBehind(i, j) (!up[j] || clock[j] > clock[i] + SKEW)

inline start(i, kept) {
  up[i] = 1;
#ifdef OLD_DATES
  clock[i] = 0;
#else
  clock[i] = kept;
#endif
  printf("MSC: %d starts at %d\n", i, clock[i])
}

inline write(i) {
  written++;
  replaced[written] = replaced[map[i]] | (1 << map[i]);
  date[i] = max(clock[i], date[i] + 1); writer[i] = i;
  printf("MSC: %d replaces %d by %d, dated %d\n", i, map[i], written, date[i]);
  map[i] = written
}

// Member i gets the version of member j.
inline hear(i, j) {
  printf("MSC: %d takes %d, dated %d, from %d\n", i, map[j], date[j], j);
  map[i] = map[j]; date[i] = date[j]; writer[i] = writer[j]
}

#define canHear(i, j) (up[i] && up[j] && isNews(i, j) && accepts(i, date[j]) && isWanted(i, j))

inline tick() {
  now++;
  printf("MSC: TICK %d\n", now);
  for (k : 0 .. N - 1) {
    if :: up[k] -> clock[k]++ :: else fi
  }
#ifdef OLD_DATES
  for (k : 0 .. N - 1) {
    if
    // While all others are ahead, this clock must be set right first.
    :: met[k] && !accepts(k, date[k]) && !(isBehind(k, (k + 1) % N) && isBehind(k, (k + 2) % N)) ->
      date[k] = clock[k]; printf("MSC: %d dates %d anew: %d\n", k, map[k], date[k])
    :: else
    fi;
    met[k] = up[k] && (up[(k + 1) % N] || up[(k + 2) % N])
  }
#endif
  k = 0
}

inline act(i) {
  if
  // Stores may be of different age.
  :: d_step { !up[i] -> start(i, STORED) }
  :: d_step { !up[i] -> start(i, STORED + 2) }
  :: d_step { up[i] && !right[i] ->
       right[i] = 1; clock[i] = RIGHT + now; printf("MSC: the clock of %d is set right: %d\n", i, clock[i]) }
#ifdef LONG_OFF
  :: d_step { up[i] && written <= WRITES && map[i] && !tomb[map[i]] ->
       write(i); tomb[written] = 1; printf("MSC:   %d is a removal\n", written) }
  :: d_step { !shared && agrees(i, (i + 1) % N) -> shared = 1; printf("MSC: %d and %d agree\n", i, (i + 1) % N) }
  // A neighbour's `sharedAt` says that all have forgotten removals of that date.
  :: d_step { shared && isRight(i) && hasRightNeighbour(i) && isOver(i) ->
       printf("MSC: %d forgets the removal %d\n", i, map[i]); map[i] = 0; date[i] = 0; writer[i] = 0 }
#else
  :: d_step { up[i] && written <= WRITES -> write(i) }
#endif
  :: d_step { canHear(i, (i + 1) % N) -> hear(i, (i + 1) % N) }
  :: d_step { canHear(i, (i + 2) % N) -> hear(i, (i + 2) % N) }
  fi
}

init {
  d_step {
    for (k : 0 .. N - 1) { map[k] = 1; date[k] = STORED; writer[k] = 1 }
    k = 0
  }
end:
  do
  :: d_step { now < TICKS -> tick() }
  :: act(0)
  :: act(1)
  :: act(2)
  :: d_step { right[0] && right[1] && right[2] && map[0] == map[1] && map[1] == map[2] ->
       for (v : 1 .. written) { assert(!map[0] || !(replaced[v] & (1 << map[0]))) }
       v = 0 }
  od
}
