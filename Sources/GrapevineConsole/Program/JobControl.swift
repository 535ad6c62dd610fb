// Terminals that other jobs of the same shell use.

import GrapevinePlatform

/// The rights of a program in the background on its terminal.
package enum JobControl {
  /// Signals that stop a program in the background when it reads the terminal or writes to it. Where they are blocked,
  /// reading fails with EIO and writing works (tcsetpgrp(3), termios(3)).
  package static let stops = [SIGTTIN, SIGTTOU]

  /// The polling interval while the user types for another job, in milliseconds. Chosen here.
  private static let pause: Int32 = 200

  /// Waits until this process may read a terminal, as after `fg`; false when it never will, or it is no terminal.
  package static func waitForTurn(at descriptor: Int32) -> Bool {
    while true {
      let foreground = tcgetpgrp(descriptor)
      guard foreground > 0 else { return false }
      guard foreground != getpgrp() else { return true }
      // Nothing to read means nothing to miss.
      var wait = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
      _ = poll(&wait, 1, -1)
      guard wait.revents & Int16(POLLHUP | POLLERR | POLLNVAL) == 0 else { return false }
      _ = poll(nil, 0, pause)
    }
  }

  /// Whether this process has a terminal that can send it signals.
  package static var hasTerminal: Bool {
    let terminal = open("/dev/tty", O_RDWR | O_NOCTTY | O_CLOEXEC)
    if terminal >= 0 { close(terminal) }
    return terminal >= 0
  }
}
