// A database in virtual time, and counters that the instances of an `OwnerWorld` keep in it with the library's `SaveQueue`.

import Grapevine

/// Rows with claims, calls that take random times and overtake each other, and a record of what was acknowledged.
final class OwnerStore {
  /// The state of one instance.
  private final class Counter {
    var claim: Int64 = 0
    var queue: SaveQueue<Int>?
    /// The answer of the store that the instance has not read.
    var answer: (() -> Void)?
    /// The updates that wait, with their results.
    var waiting: [(number: UInt64, result: Int)] = []
    var hasFailed = false
  }

  var isDown = false
  var checksClaims = true
  private(set) var violations: [String] = []
  /// The greatest acknowledged number of each key.
  private(set) var acknowledged: [String: Int] = [:]
  private(set) var refusals = 0
  private var numbers: [String: Set<Int>] = [:]
  private var rows: [String: (claim: Int64, value: Int)] = [:]
  private var counters: [OwnerTerm: Counter] = [:]
  private var calls: [(at: Instant, run: () -> Void)] = []
  private var generator: Generator

  init(seed: UInt64) { generator = Generator(seed: seed) }

  /// Runs the calls that have arrived, also those of instances that are gone.
  func step(now: Instant) {
    let due = calls.filter { $0.at <= now }
    calls.removeAll { $0.at <= now }
    for call in due { call.run() }
  }

  /// Lets the instances of a member load, update and save.
  func serve(on member: OwnerWorld.Member, now: Instant) {
    for (key, entry) in member.instances.sorted(by: { $0.key < $1.key }) {
      let counter = counters[entry.term] ?? claim(key, for: entry.term, now: now)
      counter.answer.take()?()
      settle(counter, of: key)
      if counter.hasFailed || counter.queue?.failure != nil {
        if entry.endsAt == .never { member.instances[key]?.endsAt = now }
      } else if entry.endsAt == .never, generator.chance(0.1), counter.queue != nil {
        for _ in 0...generator.below(3) { update(counter) }
      }
      if let value = counter.queue?.beginSave() { save(value, at: key, for: counter, now: now) }
    }
  }

  private func update(_ counter: Counter) {
    let result = counter.queue?.update { value in
      value += 1
      return value
    }
    if let result, let number = counter.queue?.updated { counter.waiting.append((number, result)) }
  }

  private func settle(_ counter: Counter, of key: String) {
    while let (number, result) = counter.waiting.first, let outcome = counter.queue?.outcome(of: number) {
      counter.waiting.removeFirst()
      guard case .success = outcome else { continue }
      if !numbers[key, default: []].insert(result).inserted { violations.append("\(key): \(result) twice") }
      if rows[key]?.value ?? 0 < result { violations.append("\(key): \(result) is not stored") }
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
    counters[term] = counter
    call(now: now) { [unowned self] in
      guard !isDown else {
        counter.hasFailed = true
        return
      }
      let row = (claim: (rows[key]?.claim ?? 0) + 1, value: rows[key]?.value ?? 0)
      rows[key] = row
      counter.answer = { (counter.claim, counter.queue) = (row.claim, SaveQueue(row.value)) }
    }
    return counter
  }

  private func save(_ value: Int, at key: String, for counter: Counter, now: Instant) {
    call(now: now) { [unowned self] in
      let isAccepted = rows[key]?.claim == counter.claim || !checksClaims
      // A database that goes down may have saved the value.
      if isAccepted, !isDown || generator.chance(0.5) { rows[key]?.value = value }
      if rows[key]?.value ?? 0 < acknowledged[key] ?? 0 { violations.append("\(key) is back at \(value)") }
      if !isAccepted { refusals += 1 }
      let failure: StateError? =
        isDown ? StateError(mayHaveCounted: true, cause: "down") : isAccepted ? nil : .refused
      counter.answer = { counter.queue?.endSave(failure) }
    }
  }
}
