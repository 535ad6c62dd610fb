// Answers of which the asker receives only the beginning.
//
// An agent truncates the output of its command at a limit. It also falls back to one datagram for an asker
// whose limit for messages is too low for the long answer.

/// Whether an answer is truncated, and whether it may be truncated further.
package struct AnswerTruncation: Sendable, Equatable {
  /// Whether the payload is only the beginning of the answer.
  package var isTruncated: Bool
  /// Whether an asker that does not accept the long payload receives as much of it as fits into a datagram.
  package var allowsFallback: Bool

  package init(isTruncated: Bool = false, allowsFallback: Bool = false) {
    (self.isTruncated, self.allowsFallback) = (isTruncated, allowsFallback)
  }
}

extension DirectMessages {
  /// Replaces the offer of a long answer with the answer's beginning, if it is still unconfirmed at its
  /// upload's `fallbackAt`. The message must not be in flight.
  ///
  /// The message keeps its number, so the asker accepts only one of the two forms. The upload stays too: an
  /// asker that was only paused finds the offer first, and fetches the whole answer.
  mutating func fallBackIfDue(_ slot: Int, now: Instant) {
    let message: Outgoing = outgoing[slot]
    guard message.isLong, message.attempts.count > 0,
      let upload = long.uploads.first(where: { $0.conversation != nil && $0.token == message.token }),
      now >= upload.fallbackAt
    else { return }
    payload(slot).copyBytes(from: upload.bytes.prefix(payloadLimit))
    outgoing[slot].length = UInt16(truncatingIfNeeded: payloadLimit)
    outgoing[slot].isLong = false
    outgoing[slot].isTruncated = true
  }
}

extension Notice.Kind {
  /// `member` is an agent that replied to a request of this member with only the beginning of its `--answer`
  /// command's output. The reply has `isTruncated` set.
  ///
  /// Make the command print less. Below 1 MiB, raise that agent's `--answer-limit`, or this member's
  /// `--message-limit` (`transfers.limit` in Swift).
  public static let answerTruncated: Notice.Kind = Notice.Kind("answerTruncated") { notice in
    "the reply of \(notice.label) is truncated: it exceeds that agent's --answer-limit, or this member's limit for messages"
  }
}
