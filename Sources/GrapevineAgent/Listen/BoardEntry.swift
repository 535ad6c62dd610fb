// A message or a gap on its way to listeners.

import GrapevineControl
import Grapevine
import Synchronization

/// An entry of the board, and its line once a listener has asked for that.
final class BoardEntry: Sendable {
  enum Content: Sendable {
    case message(HeardMessage)
    case gap(MessageLoss)
  }

  let content: Content
  /// The position from which a listener continues after this entry; nil when that has not changed.
  let position: Int?
  /// Whether brief listeners receive it too.
  let isSample: Bool
  private let written: Mutex<[UInt8]?> = Mutex(nil)

  /// An entry's size in bytes besides its payload, which is stored a second time as a line. Chosen here.
  private static let overhead: Int = 512

  init(_ content: Content, position: Int? = nil, isSample: Bool = true) {
    (self.content, self.position, self.isSample) = (content, position, isSample)
  }

  /// The line for all listeners; nil until the first of them has made it.
  var line: [UInt8]? {
    get { written.withLock { $0 } }
    set { written.withLock { $0 = newValue } }
  }

  /// Its message; nil for a gap.
  var message: HeardMessage? { if case .message(let message) = content { message } else { nil } }
  /// Its gap; nil for a message.
  var gap: MessageLoss? { if case .gap(let gap) = content { gap } else { nil } }

  /// The length of its payload.
  var length: Int { message?.content.count ?? 0 }
  /// The bytes that it may occupy.
  var weight: Int { 2 * length + Self.overhead }

  /// Returns the entry with a payload of its own, so that it keeps no batch of the node in memory.
  func detached() -> BoardEntry {
    guard var message, case .held(let payload) = message.content else { return self }
    message.content = .copied(Array(payload))
    return BoardEntry(.message(message), position: position, isSample: isSample)
  }
}
