// The last messages of all senders in the order of arrival, from which originals are served.

import GrapevineCore

/// A ring of messages. Positions count all messages that were ever appended.
struct PythonRecent {
  /// One message.
  struct Entry {
    let payload: [UInt8]
    /// The original that sent it, and so does not receive it.
    var original: Endpoint?
    /// Its number, if it is a message of this peer.
    var ownNumber: Int?
  }

  /// Messages that are kept.
  let limit: Int
  private var entries: [Entry] = []
  /// The position of the next message.
  private(set) var end = 0

  init(limit: Int) { self.limit = limit }

  /// The position of the oldest message.
  var start: Int { end - entries.count }

  subscript(position: Int) -> Entry { entries[position % limit] }

  mutating func append(_ entry: Entry) {
    if entries.count < limit { entries.append(entry) } else { entries[end % limit] = entry }
    end += 1
  }

  /// Returns the positions of the messages for an original, from a position on.
  func positions(from position: Int, for original: Endpoint) -> some Collection<Int> {
    (max(start, position)..<end).lazy.filter { self[$0].original != original }
  }

  /// Returns the positions of the messages for an original before a position.
  func positions(before position: Int, for original: Endpoint) -> [Int] {
    (start..<max(start, position)).filter { self[$0].original != original }
  }

  /// Returns the position that lies `count` messages for an original after another one; before it for a negative count.
  func position(_ position: Int, movedBy count: Int, for original: Endpoint) -> Int {
    guard count < 0 else { return positions(from: position, for: original).dropFirst(count).first ?? end }
    return positions(before: position, for: original).suffix(-count).first ?? position
  }
}
