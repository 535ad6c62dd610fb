// One reader's part of the backlog.

import Grapevine
import GrapevineBacklog
import GrapevineControl
import GrapevineCore
import GrapevineTransport
import Synchronization

/// The records that a reader has not read, in their order, and what it has lost. The lock of `ReaderBacklog` guards its variables.
final class BacklogCursor: @unchecked Sendable {
  enum Reader: Sendable {
    case listener
    /// A listener that receives only as much as people can read.
    case person
    case handler(HandlerIntake)
  }

  /// The next thing for a reader.
  enum Step: Sendable {
    /// So many entries were dropped before the next one.
    case missed(Int)
    /// With its number in the spool of commands.
    case entry(BacklogEntry, number: UInt64? = nil)
  }

  let reader: Reader
  /// Without any, it reads the agent's topics and the messages without a topic.
  let topics: Set<String>
  /// Opens when an idle cursor gets something.
  let signal = BackPressure()
  /// Whether a listener has written all that it has taken, and waits for that signal.
  let isWaiting = Atomic(false)
  private let meter: BacklogMeter
  @exclusivity(unchecked) private var runs: FrontQueue<SharedRecords> = FrontQueue()
  /// The number of the last run.
  @exclusivity(unchecked) private var last: Int = 0
  /// For each record, its number in the spool; empty without a spool.
  private var numbers: FrontQueue<UInt64> = FrontQueue()
  @exclusivity(unchecked) private var catchUp = CatchUp()
  /// When it last read, or had nothing to read.
  @exclusivity(unchecked) private(set) var readAt = Instant()
  @exclusivity(unchecked) private(set) var missed: Int = 0
  /// The dropped gaps, as one.
  @exclusivity(unchecked) private var droppedGaps: MessageLoss?
  /// The record that a listener is sending.
  @exclusivity(unchecked) private var current: SharedRecords?
  /// The number and the size of the unread records, and the memory of this cursor's own tables.
  @exclusivity(unchecked) private(set) var count: Int = 0
  @exclusivity(unchecked) private var recordBytes: Int = 0
  @exclusivity(unchecked) private var charge: Int = 0

  init(_ reader: Reader, topics: Set<String>, _ meter: BacklogMeter) {
    (self.reader, self.topics, self.meter) = (reader, topics, meter)
  }

  deinit { meter.add(-charge) }

  var intake: HandlerIntake? { if case .handler(let intake) = reader { intake } else { nil } }
  private var unread: Int { recordBytes + charge }
  /// The memory that `shrink` can release. A follower of tuples queues no more than its commands run at once, and loses nothing.
  var heldBytes: Int { intake?.isPaced == true ? 0 : unread + (current?.bytes ?? 0) }

  /// Whether a reader that is behind has stopped reading. For a handler, this means that no command has started.
  func isStalled(now: Instant) -> Bool { now.since(readAt) >= CatchUp.delay }

  /// Records that a reader which had read everything has a new entry. Dropped entries do not count as read.
  func didFallBehind(now: Instant) { readAt = now }

  /// Queues records, and drops the oldest ones if the reader is too slow.
  func append(_ records: SharedRecords, isLate: Bool, limit: Int, now: Instant) {
    let before: Int = unread
    if var run = runs[last], run.join(records) { runs[last] = run } else { last = runs.append(records) }
    if let number = intake?.didQueue(records) { numbers.append(number) }
    tally(records, 1)
    catchUp.didQueue(unread - before, isLate: isLate)
    // A running command counts as reading, since it has a timeout.
    if intake != nil { catchUp.didRead(leaving: unread) }
    while runs.count > 1, heldBytes > 0, catchUp.isTooSlow(unread: unread, limit: limit, now: now) {
      dropFirst()
    }
  }

  /// Counts messages that a person is not shown.
  func skip(_ count: Int) { missed += count }

  /// Returns the number of dropped entries, and resets it.
  func takeMissed() -> Int { exchange(&missed, with: 0) }

  /// Returns the signs of loss, and then the oldest record; nil when nothing waits.
  func next(now: Instant) -> Step? {
    defer { didRead(now: now) }
    current = nil
    if missed > 0, intake == nil { return .missed(takeMissed()) }
    if let gap = droppedGaps.take() { return .entry(.gap(gap, position: nil)) }
    guard var run = runs[last + 1 - runs.count] else { return nil }
    let record: SharedRecords = run.removeFirst()
    if run.isEmpty { _ = runs.popFirst() } else { runs[last + 1 - runs.count] = run }
    let number: UInt64? = numbers.popFirst()
    tally(record, -1)
    if intake == nil { current = record }
    return .entry(record.entry, number: number)
  }

  /// Returns the entry of the last step again; nil when it was dropped.
  func again(now: Instant) -> BacklogEntry? {
    didRead(now: now)
    return current?.entry
  }

  /// Drops the oldest records until it holds so many bytes at most, and last the record that is being sent.
  func shrink(to bytes: Int) {
    while heldBytes > bytes, count > 0 { dropFirst() }
    if heldBytes > bytes { current = nil }
  }

  private func didRead(now: Instant) {
    catchUp.didRead(leaving: unread)
    readAt = now
  }

  private func dropFirst() {
    guard let run = runs.popFirst() else { return }
    if let gap = run.gap { droppedGaps = droppedGaps?.merged(with: gap) ?? gap } else { missed += run.count }
    for _ in 0..<min(run.count, numbers.count) { intake?.forget(numbers.popFirst()) }
    tally(run, -1)
  }

  private func tally(_ records: SharedRecords, _ sign: Int) {
    (count, recordBytes) = (count + sign * records.count, recordBytes + sign * records.bytes)
    // A queue has up to twice as many slots as elements.
    let tables: Int =
      runs.count * 2 * MemoryLayout<SharedRecords>.stride + numbers.count * CommandSpool.entryBytes
    if tables != charge { meter.add(tables - exchange(&charge, with: tables)) }
  }
}
