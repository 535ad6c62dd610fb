// The warning of an agent that leaves, which `grapevine leave` prints too.

/// Warnings about an incomplete handover.
package enum LeaveWarning {
  /// The timeout for handing over rate-limited messages has expired.
  package static let lackOfMessages: String =
    "neighbours are missing messages that were still queued behind the rate limit"
}
