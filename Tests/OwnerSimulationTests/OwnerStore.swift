// A database in virtual time, and the counters and alarms that the instances of an `OwnerWorld` keep in it. The rows, their content and the
// order of saves are the library's.

import Grapevine

/// Calls that take random times and overtake each other, and a record of what was acknowledged.
final class OwnerStore {
  /// A counter. Where the alarm follows the value, some updates add a letter under their number, and each ring sends one letter.
  private struct Value: AlarmValue {
    var count = 0
    var letters: [Int: AlarmTime] = [:]
    var dueAt: AlarmTime? { letters.values.min() }
  }

  /// The state of one instance.
  private final class Counter {
    var claim: Int64 = 0
    var queue: SaveQueue<StateContent<Value>>?
    /// The saves of its key that the instance knows of.
    var saves = 0
    /// Whether its host is of 0.5.0, which knows no alarms and no deletions.
    var isReleased = false
    /// The answer of the store that the instance has not read.
    var answer: (() -> Void)?
    /// The updates that wait, with their results.
    var waiting: [(number: UInt64, result: Int)] = []
    /// The alarm that rings once an update is saved.
    var ring: (number: UInt64, time: AlarmTime)?
    /// The letters that the instance has sent or deleted.
    var sent: Set<Int> = []
    var hasFailed = false
  }

  /// The keys whose counters begin anew after a deletion.
  private static let deletable = Set(OwnerWorld.keys.suffix(4))

  var isDown = false
  var checksClaims = true
  /// The share of the instances that start on hosts of 0.5.0.
  var releasedShare = 0.0
  private(set) var violations: [String] = []
  /// The greatest acknowledged number of each key; of a deletable key, the count of its acknowledgements.
  private(set) var acknowledged: [String: Int] = [:]
  private(set) var (refusals, rings, letters, removals) = (0, 0, 0, 0)
  /// The keys whose alarms follow their values.
  private let following: Set<String>
  private var numbers: [String: Set<Int>] = [:]
  private var saves: [String: Int] = [:]
  /// The alarms that have rung, or that a deletion has cleared.
  private var ended: [String: Set<AlarmTime>] = [:]
  private let rows = MemoryStateStore()
  private var counters: [OwnerTerm: Counter] = [:]
  private var calls: [(at: Instant, run: () -> Void)] = []
  private var generator: Generator

  init(seed: UInt64) {
    generator = Generator(seed: seed)
    following = Set(OwnerWorld.keys.shuffled(using: &generator).prefix(OwnerWorld.keys.count / 2))
  }

  private static func time(_ instant: Instant) -> AlarmTime {
    AlarmTime(milliseconds: Int64(instant.nanoseconds / 1_000_000))
  }
  private func place(_ key: String) -> StateKey { StateKey(role: "rooms", name: key) }
  private func value(_ key: String) -> Value? {
    rows.row(at: place(key))?.value.flatMap { try? rows.decode(Value.self, from: $0) }
  }

  /// Returns the keys whose stored alarms are due.
  func dueKeys(at instant: Instant) -> [String] {
    rows.run(.listDue(from: Self.time(Instant()), before: Self.time(instant)), at: place("")).map(\.name)
  }

  /// Returns the keys with a due alarm or a due letter.
  func lateKeys(at instant: Instant) -> [String] {
    dueKeys(at: instant) + following.filter { value($0)?.dueAt.map { $0 < Self.time(instant) } == true }
  }

  /// Runs the calls that have arrived, also those of instances that are gone.
  func step(now: Instant) {
    let due = calls.filter { $0.at <= now }
    calls.removeAll { $0.at <= now }
    for call in due { call.run() }
    guard !isDown, generator.chance(0.1) else { return }
    // A sweep on the other side of a partition sees no instance.
    for row in rows.run(.listEmpty, at: place("")) {
      call(now: now) { [unowned self] in
        if rows.run(.remove(claim: row.claim), at: place(row.name)).isEmpty { removals += 1 }
      }
    }
  }

  /// Lets the instances of a member load, update, ring and save.
  func serve(on member: OwnerWorld.Member, now: Instant) {
    let due = !isDown && generator.chance(0.04) ? dueKeys(at: now) : []
    for (key, entry) in member.instances.sorted(by: { $0.key < $1.key }) {
      let counter = counters[entry.term] ?? claim(key, for: entry.term, now: now)
      counter.answer.take()?()
      settle(counter, of: key)
      if counter.hasFailed || counter.queue?.failure != nil || counter.isReleased && releasedShare == 0 {
        if entry.endsAt == .never { member.instances[key]?.endsAt = now }
      } else if entry.endsAt == .never, counter.queue != nil {
        if generator.chance(0.1) { for _ in 0...generator.below(3) { update(counter, of: key, now: now) } }
        if !counter.isReleased { ring(counter, of: key, isDue: due.contains(key), now: now) }
      }
      if let content = counter.queue?.beginSave({ $0.prepareSave() }) {
        save(content, at: key, for: counter, now: now)
      }
    }
  }

  private func update(_ counter: Counter, of key: String, now: Instant) {
    guard counter.isReleased || !Self.deletable.contains(key) || generator.chance(0.98) else {
      if let alarm = counter.queue?.value.alarm { ended[key, default: []].insert(alarm) }
      counter.sent.formUnion(counter.queue?.value.value.letters.map(\.key) ?? [])
      counter.queue?.update { $0.delete(leaving: Value()) }
      return
    }
    let time = Self.time(now) + .milliseconds(generator.below(8_000))
    let result = counter.queue?.update { content in
      content.update { value, alarm in
        value.count += 1
        if !following.contains(key) {
          alarm = counter.isReleased ? nil : alarm ?? time
        } else if value.letters.count < 3 {
          value.letters[value.count] = generator.chance(0.5) ? value.dueAt ?? time : time
        }
        return value.count
      }
    }
    if let result, let number = counter.queue?.updated { counter.waiting.append((number, result)) }
  }

  /// Takes the steps of `StoredState.ring`.
  private func ring(_ counter: Counter, of key: String, isDue: Bool, now: Instant) {
    if let (number, time) = counter.ring {
      guard case .success? = counter.queue?.outcome(of: number) else { return }
      if Self.time(now) < time { violations.append("\(key) rings early") }
      guard !following.contains(key) else { return sendLetter(of: counter, now: now) }
      ended[key, default: []].insert(time)
      (counter.ring, rings) = (nil, rings + 1)
      counter.queue?.update { _ = $0.didRing(time) }
    } else if isDue, let time = counter.queue?.update({ $0.beginRing(now: Self.time(now)) }),
      let number = counter.queue?.updated
    {
      counter.ring = (number, time)
    }
  }

  private func sendLetter(of counter: Counter, now: Instant) {
    counter.ring = nil
    guard let letter = counter.queue?.value.value.letters.filter({ $1 < Self.time(now) }).keys.min() else {
      return
    }
    counter.sent.insert(letter)
    letters += 1
    counter.queue?.update { $0.update { value, _ in value.letters[letter] = nil } }
  }

  private func settle(_ counter: Counter, of key: String) {
    while let (number, result) = counter.waiting.first, let outcome = counter.queue?.outcome(of: number) {
      counter.waiting.removeFirst()
      guard case .success = outcome else { continue }
      guard !Self.deletable.contains(key) else {
        acknowledged[key, default: 0] += 1
        continue
      }
      if !numbers[key, default: []].insert(result).inserted { violations.append("\(key): \(result) twice") }
      if value(key)?.count ?? 0 < result { violations.append("\(key): \(result) is not stored") }
      acknowledged[key] = max(result, acknowledged[key] ?? 0)
    }
  }

  /// Queues a call. A few take seconds, and so land after their instance has ended.
  private func call(now: Instant, _ run: @escaping () -> Void) {
    let delay = generator.next() % (generator.chance(0.01) ? 5_000 : 40)
    calls.append((now + delay * OwnerWorld.millisecond, run))
  }

  private func claim(_ key: String, for term: OwnerTerm, now: Instant) -> Counter {
    let counter = Counter()
    (counters[term], counter.isReleased) = (counter, generator.chance(releasedShare))
    call(now: now) { [unowned self] in
      guard !isDown else {
        counter.hasFailed = true
        return
      }
      let row = rows.run(.claim(first: counter.isReleased ? 1 : StateRow.drawClaim()), at: place(key))[0]
      let content = StateContent(
        value(key), alarm: row.alarm, initial: Value(),
        followsValue: following.contains(key) && !counter.isReleased)
      counter.saves = saves[key] ?? 0
      counter.answer = {
        (counter.claim, counter.queue) = (row.claim, SaveQueue(content))
        if content.alarm != content.dueAt { counter.queue?.update { $0.correctAlarm() } }
      }
    }
    return counter
  }

  private func save(_ content: StateContent<Value>, at key: String, for counter: Counter, now: Instant) {
    call(now: now) { [unowned self] in
      // A database that goes down may have saved the value.
      let isAccepted = (!isDown || generator.chance(0.5)) && write(content, at: key, for: counter)
      if !isAccepted, !isDown { refusals += 1 }
      let failure: StateError? =
        isDown ? StateError(mayHaveCounted: true, cause: "down") : isAccepted ? nil : .refused
      counter.answer = { counter.queue?.endSave(failure) }
    }
  }

  private func write(_ content: StateContent<Value>, at key: String, for counter: Counter) -> Bool {
    let (before, letters) = (rows.row(at: place(key)), value(key)?.letters ?? [:])
    guard
      case .save(let row, _)? = try? content.request(
        claim: checksClaims ? counter.claim : before?.claim ?? 0, for: rows),
      let after = rows.run(.save(row, keepsAlarm: counter.isReleased), at: place(key)).first
    else { return false }
    if counter.saves != saves[key] ?? 0 {
      violations.append("\(key): a save has overwritten an update or a deletion")
    }
    if following.contains(key) {
      if !counter.isReleased, after.alarm != value(key)?.dueAt {
        violations.append("\(key): the alarm is not that of the value")
      }
      if letters.contains(where: { content.value.letters[$0] != $1 && !counter.sent.contains($0) }) {
        violations.append("\(key): a letter is lost")
      }
    } else if let alarm = before?.alarm, after.alarm != alarm, ended[key]?.contains(alarm) != true {
      violations.append("\(key): an alarm is lost")
    }
    if !Self.deletable.contains(key), content.value.count < acknowledged[key] ?? 0 {
      violations.append("\(key) is back at \(content.value.count)")
    }
    counter.saves += 1
    saves[key] = counter.saves
    return true
  }
}
