// Early release of tombstones: TupleMarks.swift and TupleHistory.swift.
//
// All members have a tuple, and one removes it. Whatever happens takes less than the horizon, so nobody yields.
//
//   OLD_MARKS   a member sends marks for removals after its start, whether or not it knows who is gone
//   NO_STORE    member 0 keeps no store, and founds a cluster whenever it starts
//   OLD_FOUNDER a founder believes to know who left, also when it meets older members
//
// Left out, and what is assumed instead:
// - the horizon: all takes less time; nobody yields, and nobody has been a member for that long.
// - partitions, and the time until a failure is noticed: members that run have equal maps and know each other.
// - forgotten members: none is declared gone for good.
// - damaged stores, and stores that lag behind: a store has all that its member had.
// - more than one key or removal: marks for other removals can come at any time.

#define N 3
#define ALL ((1 << N) - 1)
#define bit(i) (1 << (i))
#define has(set, i) ((set) & bit(i))
#define TUPLE 1
#define TOMBSTONE 2

byte map[N];
byte up = ALL;           // sets of members
byte recent;             // gone for less than `goneIsTold`
#ifdef OLD_MARKS
byte knowsGone = ALL;
#else
byte knowsGone = 1;      // the founder does
#endif
byte marked;             // their last run sent a mark for the tombstone
byte living[N];          // by member: the others that it takes to live,
byte failed[N];
byte left[N];
bool removed;
byte k, news;

#define remembered (map[0] == TOMBSTONE || map[1] == TOMBSTONE || map[2] == TOMBSTONE)
#define canMark(i) (has(up, i) && has(knowsGone, i) && !failed[i] && !left[i])

// All that run get the latest version.
inline compare() {
  news = 0;
  for (k : 0 .. N - 1) { if :: has(up, k) && map[k] > news -> news = map[k] :: else fi }
  for (k : 0 .. N - 1) { if :: has(up, k) -> map[k] = news :: else fi }
  k = 0; news = 0
}

inline stop(i) {
  up = up & ~bit(i); recent = recent | bit(i);
  // Its store does not name members that left.
  if :: left[i] -> knowsGone = knowsGone & ~bit(i) :: else fi
}

// The others note that a member is gone.
inline miss(i, hasLeft) {
  for (k : 0 .. N - 1) {
    if
    :: has(up, k) ->
      living[k] = living[k] & ~bit(i);
      if :: hasLeft -> left[k] = left[k] | bit(i) :: else -> failed[k] = failed[k] | bit(i) fi
    :: else
    fi
  }
  k = 0
}

inline start(i) {
  // Those in its store count as failed.
  failed[i] = failed[i] | living[i]; living[i] = 0; left[i] = 0;
#ifdef OLD_MARKS
  knowsGone = (removed -> knowsGone & ~bit(i) : knowsGone | bit(i));
#else
  if :: !has(recent, i) -> knowsGone = knowsGone & ~bit(i) :: else fi;
#endif
#ifdef NO_STORE
#ifdef OLD_FOUNDER
  if :: i == 0 -> map[i] = 0; failed[i] = 0; knowsGone = knowsGone | bit(i) :: else fi;
#else
  // Whoever has a longer history shows the founder that it does not know all who went.
  if
  :: i == 0 -> map[i] = 0; failed[i] = 0; knowsGone = (up -> knowsGone & ~bit(i) : knowsGone | bit(i))
  :: else -> knowsGone = knowsGone & ~bit(0)
  fi;
#endif
#endif
  recent = recent & ~bit(i); marked = marked & ~bit(i);
  for (k : 0 .. N - 1) {
    if
    :: has(up, k) ->
      living[k] = living[k] | bit(i); failed[k] = failed[k] & ~bit(i); left[k] = left[k] & ~bit(i);
      // It is told of members that went a short time ago.
      failed[i] = failed[i] | (failed[k] & recent); left[i] = left[i] | (left[k] & recent)
    :: else
    fi
  }
  k = 0;
  up = up | bit(i);
  living[i] = up & ~bit(i); left[i] = left[i] & ~up; failed[i] = failed[i] & ~up & ~left[i];
  compare()
}

inline act(i) {
  if
  :: d_step { has(up, i) && map[i] == TUPLE && !removed ->
       printf("MSC: %d removes the tuple\n", i); removed = 1; map[i] = TOMBSTONE; compare() }
  // Other removals have marks, too.
  :: d_step { canMark(i) && (up & ~knowsGone || map[i] == TOMBSTONE && !has(marked, i)) ->
       printf("MSC: %d sends a mark\n", i);
#ifndef OLD_MARKS
       knowsGone = knowsGone | up;
#endif
       if :: map[i] == TOMBSTONE -> marked = marked | bit(i) :: else fi }
  :: d_step { has(up, i) && map[i] == TOMBSTONE && has(marked, i) && !((living[i] | failed[i] | left[i]) & ~marked) ->
       printf("MSC: %d releases the tombstone\n", i); map[i] = 0 }
  :: d_step { has(up, i) && up != bit(i) -> printf("MSC: %d leaves\n", i); stop(i); miss(i, 1) }
  :: d_step { has(up, i) && up != bit(i) -> printf("MSC: %d fails\n", i); stop(i); miss(i, 0) }
#ifdef NO_STORE
  // Nobody else may have the tombstone.
  :: d_step { i != 0 && up == bit(i) -> printf("MSC: %d fails\n", i); stop(i) }
#else
  :: d_step { up == bit(i) -> printf("MSC: %d fails\n", i); stop(i) }
#endif
  :: d_step { has(recent, i) -> printf("MSC: %d has been gone for ten minutes\n", i); recent = recent & ~bit(i) }
  :: d_step { !has(up, i) -> start(i); printf("MSC: %d starts, and has %d\n", i, map[i]) }
  fi
}

init {
  d_step {
    for (k : 0 .. N - 1) { map[k] = TUPLE; living[k] = ALL & ~bit(k) }
    k = 0
  }
end:
  do
  :: act(0)
  :: act(1)
  :: act(2)
  // While a store has the tombstone, the tuple goes again.
  :: d_step { removed && !remembered ->
       for (k : 0 .. N - 1) { assert(!has(up, k) || map[k] != TUPLE) }
       k = 0 }
  od
}
