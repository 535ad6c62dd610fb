// Finds the messages that must be delivered before another one.

extension OrderKeeper {
  /// Resumes the scan of a message and returns its first unsatisfied dependency; nil when there is none.
  @inline(always)
  mutating func obstacle(
    of name: MessageName, _ payload: UnsafeRawBufferPointer, _ scan: inout OrderScan,
    _ streams: borrowing StreamTable
  ) -> MessageName? {
    if !scan.isPastPredecessor {
      if let before = predecessor(scan.predecessor, of: name, streams) {
        let isForAll: Bool = scan.predecessor == OrderedMessage.Predecessor.everything
        let last: UInt64 = isForAll ? name.sequence &- 1 : before.sequence
        if let awaited = required(before, through: last, &scan, streams) { return awaited }
      }
      if scan.isCausal, forgottenPredecessor(scan.predecessor, of: name, streams) != nil {
        if history.isCatchingUp { return historyName }
        scan.namesMissing = true
      }
      if scan.isCausal, lostPredecessor(scan.predecessor, of: name, streams) != nil {
        scan.namesMissing = true
      }
      scan.isPastPredecessor = true
    }
    let start = Int(scan.position)
    guard start < Int(scan.end), Int(scan.end) <= payload.count else { return nil }
    let rest = UnsafeRawBufferPointer(rebasing: payload[start..<Int(scan.end)])
    var cursor = Cursor(RawSpan(_unsafeBytes: rest))
    // They were validated when the message was received.
    while cursor.remaining > 0, let dependency = try? OrderedMessage.readDependency(from: &cursor) {
      guard !scan.followsRuns else {
        if let first = pending(through: dependency, streams),
          let awaited = required(first, through: dependency.sequence, &scan, streams)
        {
          return awaited
        }
        scan.position = UInt32(truncatingIfNeeded: start + cursor.offset)
        continue
      }
      if let awaited = pending(dependency, streams), !skips(awaited, &scan, streams) { return awaited }
      if isHistory(dependency, streams) {
        if history.isCatchingUp { return historyName }
        scan.namesMissing = true
      }
      if isLost(dependency, streams) { scan.namesMissing = true }
      scan.position = UInt32(truncatingIfNeeded: start + cursor.offset)
    }
    return nil
  }

  /// Returns the message that a dependency on `name` waits for: `name` itself, while it is missing or held
  /// back. If it may have been abandoned, its own dependencies are unknown, so this returns an earlier held
  /// message of its origin.
  @inline(always)
  mutating func pending(_ name: MessageName, _ streams: borrowing StreamTable) -> MessageName? {
    looks &+= 1
    // Our own messages are always in order. A forged dependency on one of ours would never arrive.
    guard name.origin != identity else { return nil }
    if !streams.hasTaken(name) || holds(name) { return name }
    guard held.count > 0, let place = place(of: name.origin, in: streams), name.sequence <= givenUp[place]
    else { return nil }
    return held.last(before: name, looks: &looks)
  }

  /// Returns a missing or held message among those of an origin up to a number.
  @inline(never)
  mutating func pending(through last: MessageName, _ streams: borrowing StreamTable) -> MessageName? {
    guard last.origin != identity else { return nil }
    return predecessor(OrderedMessage.Predecessor.everything, of: (last.origin, last.sequence &+ 1), streams)
  }

  /// Returns the message of the same origin that a message with this predecessor waits for; nil when there is
  /// none.
  @inline(always)
  mutating func predecessor(
    _ predecessor: UInt64, of name: MessageName, _ streams: borrowing StreamTable
  ) -> MessageName? {
    switch predecessor {
    case OrderedMessage.Predecessor.none: return nil
    case OrderedMessage.Predecessor.everything:
      looks &+= 1
      // Each waits for the one before it. Otherwise every repair would wake them all.
      if let before: MessageName = held.last(before: name, looks: &looks) { return before }
      let floor = streams.floor(of: name.origin)
      return floor &+ 1 < name.sequence ? (name.origin, floor &+ 1) : nil
    default:
      let before: MessageName = (name.origin, name.sequence &- (predecessor &- 1))
      if let awaited = pending(before, streams) { return awaited }
      // An earlier run may have given the predecessor up, and its record does not say so.
      guard missed != nil, let place = streams.place(of: name.origin, .reliable),
        name.sequence <= streams[place].recalledHigh
      else { return nil }
      return pending(through: before, streams)
    }
  }

  /// Whether a gap event named a message, or messages of its origin before and after it. Its dependencies are unknown, so a
  /// causal message that follows it may pass them.
  mutating func isLost(_ name: MessageName, _ streams: borrowing StreamTable) -> Bool {
    guard hasLost, let place = place(of: name.origin, in: streams), losses[place].first > 0 else {
      return false
    }
    return losses[place].first <= name.sequence && name.sequence <= givenUp[place]
  }

  /// Returns the predecessor from the same origin if it was lost; otherwise nil.
  mutating func lostPredecessor(
    _ predecessor: UInt64, of name: MessageName, _ streams: borrowing StreamTable
  ) -> MessageName? {
    guard hasLost, predecessor != OrderedMessage.Predecessor.none,
      let place = place(of: name.origin, in: streams)
    else { return nil }
    let isForAll = predecessor == OrderedMessage.Predecessor.everything
    guard !isForAll || !losses[place].isPassed else { return nil }
    // Later messages may have been abandoned too, while this one was held back.
    let last: UInt64 = min(givenUp[place], name.sequence &- 1)
    let before = (name.origin, isForAll ? last : name.sequence &- (predecessor &- 1))
    return isLost(before, streams) ? before : nil
  }

  /// Returns the predecessor from the same origin if it was discarded before this node joined; otherwise nil.
  mutating func forgottenPredecessor(
    _ predecessor: UInt64, of name: MessageName, _ streams: borrowing StreamTable
  ) -> MessageName? {
    switch predecessor {
    case OrderedMessage.Predecessor.none: return nil
    case OrderedMessage.Predecessor.everything: return lastHistory(of: name.origin, streams)
    default:
      let before = (name.origin, name.sequence &- (predecessor &- 1))
      return isHistory(before, streams) ? before : nil
    }
  }
}
