// Removals, yielding, and the history that proves them: TupleHistory.swift and TupleMap+Links.swift.
//
// Three members hold one or two keys. A tick is half a horizon.
//
//   KEYS             1 or 2; each key is written or removed once
//   OLD_CONTINUITY   a restart forgets `sharedSince`
//   EARLY_LEAVE      a clean stop counts as an agreement, even if maps were never compared
//   LOST_STORE       one member loses its store; nothing is removed, and nobody is cut off
//
// Bounds:
// Versions belong to a key, but a member's history, equality and yielding concern its whole map. Two keys check both
// together: one key is removed while a member is cut off, and that member writes the other. The removal must stay,
// and the write must survive.
// - continuity, old-continuity, early-leave: KEYS 1; writes or removals: one; STOPS (stops and partitions) 3; TICKS
//   (half horizons) 4.
// - lost-store: KEYS 1; writes or removals: one write; STOPS (stops and partitions) 3; TICKS (half horizons) 3.
// - two-keys, two-keys-old, two-keys-leave: KEYS 2; writes or removals: one of each key; STOPS (stops and partitions)
//   2; TICKS (half horizons) 4.
// The first write or removal is in one of the first two ticks. That of the second key follows in any tick. Both old
// rules fail within the bounds in which the present rules hold.
//
// Left out, and what is assumed instead:
// - the release by minutes: tombstones last for the horizon.
// - wrong clocks, clockSkew: all clocks are right.
// - a restart of all members at once: one that knows all removals keeps running. Otherwise tuples of a member that
//   stays away return.
// - more than three members, majorities: a running member reaches all others, except for one that is cut off.
// - more than two keys, more than one write or removal of a key.
// - more than three stops and partitions, or more than two with two keys.
// - a comparison that is interrupted between two keys: one step exchanges all keys.
// - a removal that reaches nobody for half a horizon: it reaches another member.
// - a lost store together with a removal, a partition, a second key, or a stop right after a write: each alone.
// - the horizon's quarter: a member yields after half a horizon.
// - damaged stores, and stores that lag behind: a store has all that its member had.
// - expiring and ephemeral tuples, streams, limits: two versions of each key.
// - termination: no check that maps become equal, or that tombstones go.

#ifndef H
#define H 2       // ticks for which a tombstone is kept
#endif
#ifndef Y
#define Y 1       // a member away for longer yields
#endif
#ifndef TICKS
#define TICKS 4
#endif
#ifndef KEYS
#define KEYS 1
#endif
#if KEYS < 1 || KEYS > 2
#error KEYS must be 1 or 2
#endif
#ifndef WRITES
#define WRITES (KEYS + 1)  // versions, including the one that all keys begin with
#endif
#define N 3
#ifndef STOPS
#define STOPS 3       // stops and cuts together
#endif
#define TICK (STOPS + WRITES + 1)  // readings in a tick
#define reading (now * TICK + event)
#define between(i, j) ((i) + (j) - 1)
// Keys are interchangeable, so they are written in turn. Version 2 is the first write.
#define keyOf(v) (((v) + 2 * KEYS - 2) % KEYS)
#define latest(key) (keyOf(written) == (key) -> written : max(written - 1, 1))
#define map(i, key) maps[(i) * KEYS + (key)]
#define told(i, key) tolds[(i) * KEYS + (key)]

byte now = 1;
byte event = 1;              // readings since the tick began
byte stops;
bool stopped;                // since the last reading
byte written = 1;            // versions so far; a greater one wins
byte dated[WRITES + 1];
bool tomb[WRITES + 1];
bool spread[WRITES + 1];     // another member has it

bool fresh;                  // a write is on its way; only with LOST_STORE
bool hasty;                  // a member stopped meanwhile
bool lost;                   // a store was lost
bool calm = 1;               // all that live have compared since the last event
bool up[N];
bool cut;                    // member 0 runs and reaches nobody
bool doubt[N];               // within half a minute of the first link
byte maps[N * KEYS];         // a member's version of a key; 0 for none
bool tolds[N * KEYS];        // its neighbours get its version as a broadcast
byte sharedAt[N];
byte sharedSince[N];
byte recalled[N];            // sharedSince of an earlier run
byte agreedAt[N];
bool same[N];                // two have compared on their present link, and had the same map
byte k, a, b, first, turn, key;

#define longer(a, b) ((a) > (b) + Y * TICK)
#define max(a, b) ((a) > (b) -> (a) : (b))
#define min(a, b) ((a) < (b) -> (a) : (b))
#define forgotten(i, v) (sharedAt[i] > dated[v] + H * TICK)
#define doubted(i) (doubt[i] && sharedAt[i] != 0 && longer(reading, sharedAt[i]))
#define yields(i, j) \
  (sharedAt[i] != 0 && longer(sharedAt[j], sharedAt[i]) && sharedSince[j] != 0 && sharedSince[j] <= sharedAt[i])
#define equal(i, j) (map(i, 0) == map(j, 0) && map(i, KEYS - 1) == map(j, KEYS - 1))
#define held(v) (map(0, keyOf(v)) == v || map(1, keyOf(v)) == v || map(2, keyOf(v)) == v)
#define late(v) (tomb[v] && !spread[v] && held(v))
#define isRight(key) \
  (map(0, key) == latest(key) || tomb[latest(key)] && (map(0, key) == 0 || !spread[latest(key)]))
#ifdef LOST_STORE
#define mayStop(i) !(lost && fresh)
#else
// Another member keeps running, whose history has not ended with a restart.
#define runs(i) (live(i) && sharedSince[i] != 0 && !doubt[i])
#define mayStop(i) (runs((i + 1) % N) || runs((i + 2) % N))
#endif
#define live(i) (up[i] && !(cut && (i) == 0))
#define alone(i) (up[i] && (!live(i) || !live((i + 1) % N) && !live((i + 2) % N)))

// The maps are equal: `didAgree` and `inherit`.
inline agree(i, j) {
#ifndef OLD_CONTINUITY
  agreedAt[i] = reading;
  if
  :: sharedSince[j] == 0 -> skip
  :: else ->
    if
    :: sharedSince[i] == 0 && recalled[i] != 0 && sharedSince[j] <= sharedAt[i] ->
      sharedSince[i] = min(recalled[i], sharedSince[j])
    :: sharedSince[i] == 0 && !(recalled[i] != 0 && sharedSince[j] <= sharedAt[i]) -> sharedSince[i] = sharedSince[j]
    :: sharedSince[i] != 0 && sharedSince[j] <= sharedAt[i] -> sharedSince[i] = min(sharedSince[i], sharedSince[j])
    :: else
    fi;
    recalled[i] = 0;
    sharedAt[i] = max(sharedAt[i], sharedAt[j])
  fi
#else
  skip
#endif
}

// Both have been in touch for half a minute: `settleShare`.
inline settle(i, j, since) {
  if
#ifdef OLD_CONTINUITY
  :: sharedAt[i] == 0 || longer(reading, sharedAt[i]) -> sharedSince[i] = reading
  :: else -> if :: sharedSince[i] == 0 -> sharedSince[i] = sharedAt[i] :: else fi
#else
  :: sharedAt[i] != 0 && longer(reading, sharedAt[i]) -> sharedSince[i] = reading
  // Stores of earlier versions do not say since when.
  :: !(sharedAt[i] != 0 && longer(reading, sharedAt[i])) && sharedSince[i] == 0 ->
    sharedSince[i] = (recalled[i] == 0 && sharedAt[i] != 0 -> sharedAt[i] : reading)
  :: else
#endif
  fi;
  recalled[i] = 0;
  if :: since != 0 && since < sharedSince[i] -> sharedSince[i] = since :: else fi;
  sharedAt[i] = reading
}

// Member j stores i's version of `key`.
inline copy(i, j) {
  map(j, key) = map(i, key);
#ifdef LOST_STORE
  fresh = fresh || !spread[map(i, key)]; spread[map(i, key)] = 1
#else
  // Only removals need `spread` here. Setting it for writes would multiply the states.
  spread[map(i, key)] = spread[map(i, key)] || tomb[map(i, key)]
#endif
}

inline deliver(i, j) {
  for (key : 0 .. KEYS - 1) {
    if :: live(j) && told(i, key) && map(i, key) > map(j, key) -> copy(i, j) :: else fi
  }
  key = 0
}

inline endBroadcasts(i) { told(i, 0) = 0; told(i, KEYS - 1) = 0 }

#define hasAgreed(i, j) (!live(j) || same[between(i, j)])

// A clean stop, after the neighbours have all broadcasts: `didPart`.
inline part(i) {
  printf("MSC: %d leaves\n", i);
  deliver(i, (i + 1) % N); deliver(i, (i + 2) % N);
#ifdef OLD_CONTINUITY
  skip
#elif defined(EARLY_LEAVE)
  agreedAt[i] = reading
#else
  if :: hasAgreed(i, (i + 1) % N) && hasAgreed(i, (i + 2) % N) -> agreedAt[i] = reading :: else fi
#endif
}

// Member i sends j its version of `key`, if j lacks it. A doubted member sends only while it yields:
// `exchangePlace` and `onTuplesWanted`.
inline send(i, j, isYielding) {
  if
  :: map(i, key) > map(j, key) && (isYielding || !doubted(i)) &&
     (map(j, key) != 0 || !tomb[map(i, key)] || !forgotten(j, map(i, key))) -> copy(i, j)
  :: else
  fi
}

// A summary of member j comes to member i. Maps agree and members yield as a whole; versions move by key.
inline hear(i, j) {
  if
  :: !live(i) || !live(j) -> skip
  :: else ->
    if
    :: equal(i, j) ->
      same[between(i, j)] = 1;
      if :: !doubted(i) || longer(sharedAt[j], sharedAt[i]) -> agree(i, j) :: else fi
    :: else ->
      for (key : 0 .. KEYS - 1) {
        // What they have forgotten must not be told to them again.
        if :: tomb[map(i, key)] && forgotten(j, map(i, key)) -> map(i, key) = 0 :: else fi;
        if
        :: yields(i, j) && map(i, key) != 0 && dated[map(i, key)] <= sharedAt[i] ->
          if
          :: map(i, key) != map(j, key) ->
            printf("MSC:   %d yields %d of key %d to %d\n", i, map(i, key), key, j); map(i, key) = map(j, key)
          :: else
          fi
        :: else ->
          if :: yields(i, j) || !yields(j, i) && !doubted(i) -> send(i, j, yields(i, j)); send(j, i, 0) :: else fi
        fi
      }
      key = 0
    fi
  fi
}

inline pair(n) {
  a = (n) % N; b = (n + 1) % N;
  hear(a, b); hear(b, a)
}

inline prune(i) {
  for (key : 0 .. KEYS - 1) {
    if :: up[i] && tomb[map(i, key)] && forgotten(i, map(i, key)) -> map(i, key) = 0 :: else fi
  }
  key = 0
}

// What comes after a stop has a later date.
inline pass() { if :: stopped -> event++; stopped = 0 :: else fi }

// Half a minute without an event.
inline rest() {
  pass();
  printf("MSC: rest from %d\n", first);
  for (k : 0 .. 5) { pair(first + k) }
  for (k : 0 .. N - 1) { if :: !alone(k) -> doubt[k] = 0 :: else fi }
  for (k : 0 .. 8) { pair(first + k) }
  for (turn : 0 .. 1) {
    for (k : 0 .. N - 1) {
      if
      :: live(k) && live((k + 1) % N) && equal(k, (k + 1) % N) -> settle(k, (k + 1) % N, sharedSince[(k + 1) % N])
      :: else
      fi;
      if
      :: live(k) && live((k + 2) % N) && equal(k, (k + 2) % N) -> settle(k, (k + 2) % N, sharedSince[(k + 2) % N])
      :: else
      fi
    }
  }
  for (k : 0 .. N - 1) {
    prune(k);
    if :: !alone(k) -> endBroadcasts(k) :: else fi;
    agreedAt[k] = min(agreedAt[k], 1)
  }
  calm = 1; fresh = 0;
  for (key : 0 .. KEYS - 1) { printf("MSC:   key %d: %d %d %d\n", key, map(0, key), map(1, key), map(2, key)) }
  printf("MSC:   shared at %d %d %d\n", sharedAt[0], sharedAt[1], sharedAt[2]);
  printf("MSC:   since %d %d %d\n", sharedSince[0], sharedSince[1], sharedSince[2]);
  k = 0; a = 0; b = 0; first = 0; turn = 0; key = 0
}

inline stop(i) {
  printf("MSC: %d stops\n", i);
  if :: i == 0 -> cut = 0 :: else fi;
  up[i] = 0; doubt[i] = 0; stopped = 1; stops++; hasty = hasty || fresh;
  same[between(i, (i + 1) % N)] = 0; same[between(i, (i + 2) % N)] = 0;
#ifdef OLD_CONTINUITY
  sharedSince[i] = 0
#else
  // A run that met nobody leaves the history as it was.
  if :: sharedSince[i] != 0 || agreedAt[i] != 0 -> recalled[i] = sharedSince[i] :: else fi;
  sharedSince[i] = 0; endBroadcasts(i);
  sharedAt[i] = max(sharedAt[i], agreedAt[i]); agreedAt[i] = 0
#endif
}

inline start(i) {
  printf("MSC: %d is there\n", i);
  // Whoever was alone gets its first link.
  if :: alone((i + 1) % N) -> doubt[(i + 1) % N] = 1 :: else fi;
  if :: alone((i + 2) % N) -> doubt[(i + 2) % N] = 1 :: else fi;
  up[i] = 1; doubt[i] = 1
}

inline write(i) {
  written++; event++; stopped = 0; dated[written] = reading;
  map(i, keyOf(written)) = written; told(i, keyOf(written)) = 1; calm = 0;
#ifdef LOST_STORE
  fresh = 1
#endif
}

inline act(i) {
  if
#ifndef LOST_STORE
  :: d_step { up[i] && written < WRITES && map(i, keyOf(written + 1)) != 0 && !tomb[map(i, keyOf(written + 1))] ->
       write(i); tomb[written] = 1; printf("MSC: %d removes key %d as %d\n", i, keyOf(written), written) }
#endif
  :: d_step { up[i] && written < WRITES ->
       write(i); printf("MSC: %d writes key %d as %d\n", i, keyOf(written), written) }
  :: d_step { live(i) && live((i + 1) % N) && !calm ->
       printf("MSC: %d meets %d\n", i, (i + 1) % N); pass(); pair(i); pair(i); pair(i); a = 0; b = 0 }
  :: d_step { live(i) && !alone(i) && mayStop(i) && stops < STOPS -> part(i); stop(i); calm = 0 }
  :: d_step { up[i] && mayStop(i) && stops < STOPS -> stop(i); calm = 0 }
  :: d_step { !up[i] -> start(i); calm = 0 }
#ifdef LOST_STORE
  // Another machine takes its place. Another member has the same.
  :: d_step { !lost && !hasty && !up[i] && (equal(i, (i + 1) % N) || equal(i, (i + 2) % N)) ->
     printf("MSC: %d loses its store\n", i);
     lost = 1; map(i, 0) = 0; map(i, KEYS - 1) = 0; sharedAt[i] = 0; sharedSince[i] = 0; recalled[i] = 0 }
#endif
  fi
}

init {
  d_step {
    dated[1] = TICK; spread[1] = 1;
    for (k : 0 .. N - 1) {
      up[k] = 1; map(k, 0) = 1; map(k, KEYS - 1) = 1;
      sharedAt[k] = TICK + 1; sharedSince[k] = TICK; agreedAt[k] = 1; same[k] = 1
    }
    k = 0
  }
  do
  // Without a write there is nothing to lose; the second key may follow in any tick.
  // A removal reaches another member within a tick.
  :: d_step { calm && now < TICKS && (now == 1 || written > WRITES - KEYS) &&
       !late(latest(0)) && !late(latest(KEYS - 1)) ->
       now++; event = 0; stopped = 0; endBroadcasts(0); endBroadcasts(1); endBroadcasts(2);
       printf("MSC: TICK %d\n", now); rest() }
  :: d_step { !calm -> first = 0; rest() }
  :: d_step { !calm -> first = 1; rest() }
  :: d_step { !calm -> first = 2; rest() }
#ifndef LOST_STORE
  :: d_step { up[0] && !cut && mayStop(0) && stops < STOPS ->
       printf("MSC: 0 is cut off\n"); cut = 1; stops++; stopped = 1; same[0] = 0; same[1] = 0; calm = 0 }
  :: d_step { cut -> start(0); cut = 0; calm = 0 }
#endif
  :: act(0)
  :: act(1)
  :: act(2)
  :: d_step { calm && !cut && up[0] && up[1] && up[2] && equal(0, 1) && equal(1, 2) ->
       assert(isRight(0) && isRight(KEYS - 1)) }
  od
}
