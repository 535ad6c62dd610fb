// An application that takes its messages at a limited rate.

import GrapevineCore

/// The queue between a node and a slow reader, by the rules of the library's inbox.
struct MessageReader {
  /// Messages that the queue holds before the node defers further ones. Chosen here: small, so that it fills.
  private static let capacity: Int = 256
  /// Seconds after which the node delivers again to a full queue whose reader advances, as the library's does.
  private static let patience: Double = 2

  /// Messages a second.
  private let rate: Int
  /// The messages that wait, as indices of the history; nil for a repetition.
  private var queue: ArraySlice<Int?> = []
  private var fullSince: Instant = .never

  init(rate: Int) { self.rate = rate }

  /// The messages that the application has not seen yet.
  var unread: [Int] { queue.compactMap { $0 } }
  /// Whether the node must defer messages.
  var isBehind: Bool { fullSince != .never }

  mutating func add(_ message: Int?, now: Instant) {
    queue.append(message)
    if queue.count >= Self.capacity { fullSince = min(fullSince, now) }
  }

  /// Takes the messages of so many seconds.
  mutating func read(for seconds: Double, now: Instant) {
    queue = queue.dropFirst(Int(Double(rate) * seconds))
    if queue.count < Self.capacity || now >= fullSince.moved(by: Self.patience) { fullSince = .never }
  }
}
