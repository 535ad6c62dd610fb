// The copies through which a command's FILE reaches the agent, or comes from it.
//
// The agent may be another user, and a service has a /tmp of its own (systemd.exec(5), PrivateTmp=). So only the command opens FILE.

import GrapevineConsole
import GrapevineControl
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Files that are removed when the command ends, also at a signal.
final class TemporaryFiles: Sendable {
  private let paths: Mutex<[String]> = Mutex([])

  /// Runs `body` on another thread, and ends the process with its exit code.
  ///
  /// - Parameter interrupted: The exit code after SIGINT or SIGTERM.
  static func run(
    _ command: String, interrupted: Int32 = ExitCode.failure,
    _ body: @escaping @Sendable (TemporaryFiles) throws -> Int32
  ) -> Never {
    let files = TemporaryFiles()
    @Sendable func fail(_ error: any Error) -> Never {
      Standard.error("grapevine \(command): \(error)\n")
      files.exit(ExitCode.failure)
    }
    Signals.block()
    do {
      Task.detached(executorPreference: try EventLoop(name: "command")) {
        do { files.exit(Standard.exitCode(try body(files))) } catch { fail(error) }
      }
    } catch { fail(error) }
    _ = Signals.wait()
    files.exit(interrupted)
  }

  private func exit(_ code: Int32) -> Never {
    removeAll()
    _exit(code)
  }

  func removeAll() { paths.withLock { for path in exchange(&$0, with: []) { unlink(path) } } }

  /// Returns a new name in a directory of the agent, which removes such files after a kill.
  func name(in directory: String, isInput: Bool) -> String {
    SharedFiles.removeLeftovers(in: directory, olderThan: 3_600)
    let path: String =
      "\(directory)/standard-\(isInput ? "input" : "output")-\(UInt32.random(in: 0...UInt32.max))"
    // With the files that SQLite keeps beside a database.
    paths.withLock { $0 += [path, path + "-wal", path + "-shm"] }
    return path
  }

  /// Creates a file that only a user can read, and lets `fill` write it.
  func create(_ path: String, for owner: uid_t, _ fill: (OpenFile) throws -> Void) throws {
    let descriptor: Int32 = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw ControlFailure("\(path) cannot be created", error: errno) }
    defer { close(descriptor) }
    paths.withLock { $0.append(path) }
    try fill(OpenFile(descriptor: descriptor, name: path))
    guard geteuid() == owner || fchown(descriptor, owner, gid_t.max) == 0 else {
      throw ControlFailure("\(path) cannot be given to the agent's user", error: errno)
    }
  }
}
