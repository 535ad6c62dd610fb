// The processes of a shell command after SIGKILL.
//
// A process survives the signal if it belongs to another user, as under `sudo -u` (kill(2), EPERM). A
// process that waits for a hung disk dies only afterwards. A process that has left the command's process
// group, such as a daemon, is no longer part of the command: it may run forever, so nothing waits for it.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// A command that was sent SIGKILL, and whose processes may still be running.
package struct KilledCommand {
  let child: ChildProcess

  /// The first and the longest interval, in milliseconds, of polling whether the processes have exited.
  private static let pauses: (first: Int32, last: Int32) = (1, 200)

  /// Blocks until all processes of the command have exited, and returns false if the deadline comes first.
  @discardableResult
  package func waitForExit(until deadline: Instant = .never) -> Bool {
    var pause: Int32 = Self.pauses.first
    while !hasExited() {
      let now: Instant = MonotonicClock.now()
      guard now < deadline else { return false }
      _ = poll(nil, 0, min(pause, Int32(clamping: deadline.since(now) / 1_000_000 + 1)))
      pause = min(pause * 2, Self.pauses.last)
    }
    return true
  }

  /// Whether the shell and its process group have exited.
  private func hasExited() -> Bool {
    // A survivor must not block on a full pipe.
    if child.output >= 0 { _ = child.readBytes() }
    _ = child.readErrors()
    guard child.reap() else { return false }
    return kill(-child.pid, 0) != 0 && errno == ESRCH || hasOnlyZombies()
  }

  /// Whether /proc lists the process group, and only zombies in it. In a container whose first process reaps
  /// nothing, zombies stay in their group forever.
  private func hasOnlyZombies() -> Bool {
    var hasZombie: Bool = false
    for name in fileNames(in: "/proc") ?? [] {
      guard let process = pid_t(name), getpgid(process) == child.pid else { continue }
      guard ChildProcess.isZombie(process) else { return false }
      hasZombie = true
    }
    return hasZombie
  }
}
