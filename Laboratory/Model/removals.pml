// What operators do to tuples: RemovedKeys.swift and TupleMap+Removals.swift.
//
// Key 0 is written over or removed. Key 1 is never removed, so no member may drop it.
//
//   RESTORE    a member's store is put back from any earlier moment
//   FOREIGN    member 2 begins in another cluster, with key 1, and is joined at any time
//   SURVIVOR   all members but one may stop
//   FORGET     a stopped member is forgotten, and returns
//   DAMAGE     a member loses or refuses a record or a removed key, or ends key 1 early by a wrong clock
//   DATES      the rules of 0.3.0: a released tombstone leaves nothing, and members yield by dates
//   AT_DATE    a removed key also counts against the version of its own date
//
// Left out:
// A member has room for all removed keys, versions are ordered as they were written, and no member is of an earlier
// release. A refused tuple counts as a lost one. Nothing checks that maps become equal.

#define N 3
#define TICKS 5   // a tick is half a horizon
#ifndef FAULTS
#define FAULTS 3  // stops, restores and damages together
#endif
// An entry is twice its version, plus 1 for a tombstone; 0 for none. The greater one wins.
#define entry(i, k) entries[(i) * 2 + (k)]
#define removed(i, k) removeds[(i) * 2 + (k)]
#define isLive(e) ((e) != 0 && (e) % 2 == 0)
#define max(a, b) ((a) > (b) -> (a) : (b))
#define inside(i) (up[i] && ((i) != 2 || joined))
#define linked(i, j) (inside(i) && inside(j))
#define same(i, j) (entry(i, 0) == entry(j, 0) && entry(i, 1) == entry(j, 1))
#define calm ((!linked(0, 1) || same(0, 1)) && (!linked(0, 2) || same(0, 2)) && (!linked(1, 2) || same(1, 2)))
#define others(i) (inside((i + 1) % N) + inside((i + 2) % N))
#define isBehind(i, j) (linked(i, j) && sharedAt[i] < sharedAt[j])
#define isReady(i) (inside(i) && !isBehind(i, (i + 1) % N) && !isBehind(i, (i + 2) % N))
#define hasSeen(i, e) (entry(i, 0) == (e) || entry(i, 0) == 0 || forgotten[i] || (i) == 2 && !joined)
#ifdef AT_DATE
#define refutes(i, k, e) (isLive(e) && (e) / 2 <= removed(i, k))
#define remade(i, k) (2 * removed(i, k) + 1)
#else
#define refutes(i, k, e) (isLive(e) && (e) / 2 < removed(i, k))
#define remade(i, k) (2 * removed(i, k) - 1)
#endif
#ifdef DATES
#define yields(i, j) (sharedAt[j] > sharedAt[i] + 1)
#define mayRelease(i) \
  (now > dated + 2 || hasSeen(0, entry(i, 0)) && hasSeen(1, entry(i, 0)) && hasSeen(2, entry(i, 0)))
#else
#define yields(i, j) 0
// The release by minutes, the horizon, `forget` and the need for room are all special cases of this.
#define mayRelease(i) 1
#endif

byte entries[N * 2], removeds[N * 2], sharedAt[N];
byte copy[2], copyRemoved[2], copyAt;  // member 0's store at an earlier moment
bool up[N], forgotten[N], joined, hasCopy;
byte written = 1, removal, dated, now = 1, faults, k;
bool told[N];  // it has had the tombstone of the removal, and has lost nothing since
bool lost;     // the last such member has lost something

// Member j is offered a version.
inline offer(j, e) {
  if
  :: refutes(j, k, e) -> assert(k == 0); entry(j, k) = max(entry(j, k), remade(j, k))
  // A tuple that has not ended here stays: `isPremature`.
  :: !refutes(j, k, e) && (k == 0 || isLive(e)) -> entry(j, k) = max(entry(j, k), e)
  :: else
  fi;
  told[j] = told[j] || removal != 0 && entry(j, 0) == 2 * removal + 1
}

inline compare(i, j) {
  printf("MSC: %d compares with %d\n", i, j);
  for (k : 0 .. 1) {
    if
    // What it has removed since it was in touch counts.
    :: yields(i, j) && k == 0 && told[i] && dated > sharedAt[i] -> offer(j, entry(i, k))
    :: yields(i, j) && !(k == 0 && told[i] && dated > sharedAt[i]) ->
       assert(k == 0 || entry(i, k) == 0 || entry(j, k) != 0); entry(i, k) = entry(j, k)
    :: !yields(i, j) && !yields(j, i) -> offer(j, entry(i, k)); offer(i, entry(j, k))
    :: else
    fi
  }
  if :: same(i, j) -> sharedAt[i] = max(sharedAt[i], sharedAt[j]) :: else fi;
  k = 0
}

// Member i takes j's removed keys, and checks its own tuples against them.
inline fetch(i, j) {
  for (k : 0 .. 1) { removed(i, k) = max(removed(i, k), removed(j, k)); offer(i, entry(i, k)) }
  k = 0
}

inline release(i, key) {
  printf("MSC: %d releases key %d\n", i, key);
#ifndef DATES
  removed(i, key) = max(removed(i, key), entry(i, key) / 2);
#endif
  entry(i, key) = 0
}

inline noteLoss(i) { faults++; told[i] = 0; lost = lost || removal != 0 && !told[0] && !told[1] && !told[2] }

inline act(i) {
  if
  :: d_step { isReady(i) && written < 3 && removal == 0 && isLive(entry(i, 0)) ->
       written++; entry(i, 0) = 2 * written; printf("MSC: %d writes %d\n", i, written) }
  :: d_step { isReady(i) && removal == 0 && isLive(entry(i, 0)) ->
       written++; removal = written; dated = now; entry(i, 0) = 2 * written + 1; told[i] = 1;
       printf("MSC: %d removes\n", i) }
  :: d_step { linked(i, (i + 1) % N) -> compare(i, (i + 1) % N) }
  :: d_step { linked(i, (i + 2) % N) -> compare(i, (i + 2) % N) }
  :: d_step { linked(i, (i + 1) % N) -> fetch(i, (i + 1) % N) }
  :: d_step { linked(i, (i + 2) % N) -> fetch(i, (i + 2) % N) }
  :: d_step { up[i] && entry(i, 0) % 2 == 1 && mayRelease(i) -> release(i, 0) }
#ifdef SURVIVOR
  :: d_step { inside(i) && calm && faults < FAULTS && others(i) >= 1 -> up[i] = 0; faults++; printf("MSC: %d stops\n", i) }
#else
  :: d_step { inside(i) && calm && faults < FAULTS && others(i) == 2 -> up[i] = 0; faults++; printf("MSC: %d stops\n", i) }
#endif
  :: d_step { !up[i] -> up[i] = 1; forgotten[i] = 0; printf("MSC: %d starts\n", i) }
#ifdef FORGET
  :: d_step { !up[i] -> forgotten[i] = 1; printf("MSC: %d is forgotten\n", i) }
#endif
#ifdef DAMAGE
  :: d_step { faults < FAULTS -> entry(i, 0) = 0; noteLoss(i); printf("MSC: %d loses key 0\n", i) }
  :: d_step { faults < FAULTS -> removed(i, 0) = 0; noteLoss(i); printf("MSC: %d loses its removed key\n", i) }
  :: d_step { faults < FAULTS -> entry(i, 1) = 0; faults++; printf("MSC: %d loses key 1\n", i) }
  :: d_step { faults < FAULTS && entry(i, 1) == 2 -> entry(i, 1) = 3; faults++; release(i, 1) }
#endif
  fi
}

init {
  d_step {
    for (k : 0 .. N - 1) { up[k] = 1; entry(k, 0) = 2; entry(k, 1) = 2; sharedAt[k] = 1 }
    k = 0; joined = 1;
#ifdef FOREIGN
    joined = 0; entry(0, 1) = 0; entry(1, 1) = 0; entry(2, 0) = 0
#endif
  }
  do
  :: act(0)
  :: act(1)
  :: act(2)
  :: d_step { !joined -> joined = 1; printf("MSC: 2 is joined\n") }
#ifdef DATES
  // Those in a majority have been in touch.
  :: d_step { calm && now < TICKS && (!inside(0) || isReady(0)) && (!inside(1) || isReady(1)) && (!inside(2) || isReady(2)) ->
       now++; printf("MSC: TICK %d\n", now);
       for (k : 0 .. N - 1) { if :: inside(k) && others(k) >= 1 -> sharedAt[k] = now :: else fi }; k = 0 }
#endif
#ifdef RESTORE
  :: d_step { !hasCopy -> hasCopy = 1; copyAt = sharedAt[0]; printf("MSC: 0 is copied\n");
       for (k : 0 .. 1) { copy[k] = entry(0, k); copyRemoved[k] = removed(0, k) }; k = 0 }
  :: d_step { hasCopy && faults < FAULTS -> sharedAt[0] = copyAt; printf("MSC: 0 is restored\n");
       for (k : 0 .. 1) { entry(0, k) = copy[k]; removed(0, k) = copyRemoved[k] }; k = 0; noteLoss(0) }
#endif
  :: d_step { inside(0) && inside(1) && inside(2) && calm -> assert(removal == 0 || lost || !isLive(entry(0, 0))) }
  od
}
