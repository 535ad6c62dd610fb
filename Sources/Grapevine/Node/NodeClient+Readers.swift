// The end of a node: readers get time for their last messages.

import GrapevineCore
import GrapevineTransport

extension NodeClient {
  /// Waits while readers keep reading messages, so that these are recorded as handled; up to `leaveTimeout`.
  func waitForReaders() async {
    let end = MonotonicClock.now() + driver.node.configuration.leaveTimeout.asNanoseconds
    var (left, pauses) = (inbox.unread(atWork: inbox.isConfirming).count, 0)
    while left > 0, pauses < Self.pausesOfReaders, MonotonicClock.now() < end {
      try? await Task.sleep(for: .milliseconds(10))
      let now = inbox.unread(atWork: inbox.isConfirming).count
      pauses = now < left ? 0 : pauses + 1
      left = now
    }
  }

  /// Pauses of 10 ms without a read, after which a reader counts as stopped. Chosen here: longer than a busy
  /// machine stalls.
  private static var pausesOfReaders: Int { 25 }
}
