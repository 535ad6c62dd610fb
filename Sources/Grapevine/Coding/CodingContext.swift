// Options of `BinaryCoding` for values that refer to distributed actors.

import Synchronization

/// The `userInfo` of a node's coders. An encoder that has a context writes `Data` as a byte string, as calls of actors do.
package final class CodingContext: Sendable {
  private struct Entry {
    let key: CodingUserInfoKey
    weak let value: (any AnyObject & Sendable)?
  }

  private let entry: Mutex<Entry?> = Mutex(nil)

  package init() {}

  var userInfo: [CodingUserInfoKey: Any] { entries() }

  func entries() -> [CodingUserInfoKey: any Sendable] {
    guard let entry = entry.withLock({ $0 }), let value = entry.value else { return [:] }
    return [entry.key: value]
  }

  /// Sets the one entry of `userInfo`, and does not keep its value alive.
  package func set(_ value: any AnyObject & Sendable, at key: CodingUserInfoKey) {
    entry.withLock { $0 = Entry(key: key, value: value) }
  }
}
