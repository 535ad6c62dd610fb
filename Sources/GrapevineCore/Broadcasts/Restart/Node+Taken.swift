// Exactly once over a restart: the messages that a node has received, for its driver to keep, and back into its next
// run.

extension Node {
  /// Returns the reliable messages that were received, by this run and those before it.
  ///
  /// - Parameter unread: Messages that were delivered and not read.
  package func takenMessages(without unread: [MessageID]) -> TakenMessages {
    var waiting: [UInt64: [UInt64]] = [:]
    for message in unread + order.undelivered + transfers.undelivered {
      waiting[message.origin.value, default: []].append(message.sequence)
    }
    var taken = broadcasts.taken
    for index in taken.origins.indices {
      guard let sequences = waiting[taken.origins[index].member.value] else { continue }
      taken.origins[index].remove(sequences)
    }
    return taken
  }

  /// Marks the messages of an earlier run as received; call it before joining.
  ///
  /// - Parameters:
  ///   - memberFor: How long ago the member first joined.
  ///   - killedFor: How long ago a killed run last recorded its messages; nil when no run was killed.
  package mutating func recall(
    _ taken: TakenMessages, memberFor: Nanoseconds, killedFor: Nanoseconds?, now: Instant
  ) {
    broadcasts.past.recalledAt = now
    broadcasts.past.memberFor = memberFor
    broadcasts.past.isReturning = memberFor > 0 || !taken.origins.isEmpty
    broadcasts.past.killedFor = killedFor
    broadcasts.recall(taken, now: now)
  }
}
