// The way of a handler's events into the backlog.

import GrapevineBacklog
import Synchronization

/// Chooses a handler's messages, and spools its queued events. The backlog calls it under its lock.
final class HandlerIntake: Sendable {
  let option: HandlerOption
  let limits: HandlerLimits
  /// Keeps queued events for the next start; nil without a data directory.
  let spool: CommandSpool?
  let log: HandlerLog
  /// Messages from the time of a restart that were left out, and are not reported yet.
  private let skipped: Atomic<Int> = Atomic(0)

  /// The time in which skipped messages are added up for one report. Chosen here: most have arrived by then.
  private static let skipDelay: Duration = .seconds(1)

  init(_ option: HandlerOption, _ limits: HandlerLimits, _ spool: CommandSpool?) {
    (self.option, self.limits, self.spool, log) = (option, limits, spool, HandlerLog(handler: option.name))
  }

  deinit { log.finish() }

  /// Whether its events come at the pace of its commands, as those of tuples do. They need no spool.
  var isPaced: Bool { if case .tuple = option.event { true } else { false } }

  /// Returns the number of skipped messages, and resets it.
  func takeSkipped() -> Int { skipped.exchange(0, ordering: .relaxed) }

  /// Returns whether the command runs for a message of that age. Reports those that the member has missed and that it skips.
  func admits(_ message: HeardMessage.Head) -> Bool {
    guard message.isOld, !(message.isHistory ? limits.hasHistory : limits.hasMissed) else { return true }
    guard !message.isHistory, skipped.add(1, ordering: .relaxed).oldValue == 0 else { return false }
    Task {
      try? await Task.sleep(for: Self.skipDelay)
      let count: Int = takeSkipped()
      if count > 0 { log.add([.skipped(count)]) }
    }
    return false
  }

  /// Spools an event, and returns its number there.
  func didQueue(_ record: SharedRecords) -> UInt64? {
    guard let spool else { return nil }
    switch record.entry {
    case .spooled(let file): return spool.add(record, of: self, restoring: file)
    case .event(let event) where isPaced:
      // Only 0.6.0 has spooled events of tuples.
      return event.number.map {
        spool.add(record, of: self, restoring: CommandSpool.File(number: $0, starts: event.starts))
      }
    default: return spool.add(record, of: self, restoring: nil)
    }
  }

  /// Removes an event from the spool.
  func forget(_ number: UInt64?) { if let number { spool?.remove(number) } }
}
