// The bodies of held messages that exceed a datagram. They are kept apart, since a few would fill the hold-back buffer.

/// The body of a held long message, or the content of a held large one that is complete or lost.
struct SettledContent {
  /// The complete content; nil when it is lost.
  var content: LargeContent?
  var isTagged: Bool
  /// Its bytes that count towards the limit of long messages; transfers count those of large messages.
  var longBytes: Int = 0
}

/// The bodies of held messages by name, and the long ones among them in order of arrival.
struct HeldContents {
  private struct Entry {
    var settled: SettledContent
    /// The long messages before and after a long one.
    var older: MessageID?
    var newer: MessageID?
  }

  private var entries: [MessageID: Entry] = [:]
  private var oldest: MessageID?
  private var newest: MessageID?
  /// The bytes of the long messages.
  private(set) var longBytes: Int = 0

  /// The long message that has been held longest.
  var oldestLong: MessageName? { oldest.map { ($0.origin.value, $0.sequence) } }

  /// Returns the content of a message that is complete or lost; nil while it is pending.
  subscript(name: MessageName) -> SettledContent? { entries[Self.id(name)]?.settled }

  /// Stores the content of a message, in place of an earlier one.
  mutating func insert(_ settled: SettledContent, for name: MessageName) {
    remove(name)
    let id: MessageID = Self.id(name)
    guard settled.longBytes > 0 else {
      entries[id] = Entry(settled: settled)
      return
    }
    entries[id] = Entry(settled: settled, older: newest)
    if let newest { entries[newest]?.newer = id } else { oldest = id }
    newest = id
    longBytes += settled.longBytes
  }

  /// Removes and returns the content of a message. The last one frees the table.
  @discardableResult
  mutating func remove(_ name: MessageName) -> SettledContent? {
    guard let entry: Entry = entries.removeValue(forKey: Self.id(name)) else { return nil }
    if entries.isEmpty { entries = [:] }
    guard entry.settled.longBytes > 0 else { return entry.settled }
    if let older: MessageID = entry.older {
      entries[older]?.newer = entry.newer
    } else {
      oldest = entry.newer
    }
    if let newer: MessageID = entry.newer {
      entries[newer]?.older = entry.older
    } else {
      newest = entry.older
    }
    longBytes -= entry.settled.longBytes
    return entry.settled
  }

  private static func id(_ name: MessageName) -> MessageID {
    MessageID(origin: MemberID(name.origin), sequence: name.sequence)
  }
}
