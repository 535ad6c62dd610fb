// Notifications for the service manager that started the agent, such as systemd.
//
// Sources: sd_notify(3): datagrams with lines NAME=VALUE to the Unix socket that NOTIFY_SOCKET names; a name that
// begins with @ is one without a file (unix(7), abstract). sd_watchdog_enabled(3): WATCHDOG_USEC and WATCHDOG_PID.
// systemd.service(5), TimeoutStartSec=: a service that is not ready by then is ended, unless it extends the time.

import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Notifies the service manager of the agent's state. Without one, nothing is sent.
struct ServiceManager: Sendable {
  /// The name of its socket; nil without a service manager.
  let socket: String?
  /// The heartbeat interval: half of the watchdog timeout, as sd_watchdog_enabled(3) recommends. Nil without
  /// a watchdog.
  let pulse: Duration?

  /// A state that the agent reports.
  enum State: Equatable {
    /// It is a member with the tuples of its cluster.
    case ready
    /// It reads its files again, and is `ready` afterwards.
    case reloading
    case leaving
    /// It is alive.
    case alive
    /// It is alive but not ready yet, which extends the start timeout.
    case starting
    /// One line for people.
    case status(String)
  }

  private static let names: [String] = ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"]
  private let variables: [(name: String, value: String)]

  init(_ variable: (String) -> String? = ControlPlace.variable) {
    variables = Self.names.compactMap { name in variable(name).map { (name, $0) } }
    socket = variable("NOTIFY_SOCKET")
    let isForOther = variable("WATCHDOG_PID").map { $0 != "\(getpid())" } ?? false
    let limit = variable("WATCHDOG_USEC").flatMap { Int64($0) } ?? 0
    pulse = socket != nil && !isForOther && limit > 0 ? .microseconds(limit / 2) : nil
  }

  /// Returns this process's service manager, and removes its variables so that the agent's commands cannot
  /// send notifications.
  ///
  /// Call it before other threads start: it changes the environment.
  static func ofThisProcess() -> ServiceManager {
    defer { for name in names { unsetenv(name) } }
    return ServiceManager()
  }

  /// Starts this program again with its arguments. The process keeps its id (execve(2)), so the manager keeps watching it.
  ///
  /// - Returns: Why that failed.
  func restartProgram() -> String {
    for (name, value) in variables { setenv(name, value, 1) }
    if let name = CommandLine.arguments.first { execvp(name, CommandLine.unsafeArgv) }
    return "the agent cannot restart itself (\(String(cString: strerror(errno)))): start it"
  }

  /// Sends the states in one datagram. Errors are ignored: the manager may have exited.
  func tell(_ states: State...) {
    guard let socket else { return }
    let descriptor = UnixSocket.make(forDatagrams: true)
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    let text = states.map(text).joined(separator: "\n")
    // A heartbeat is dropped when the queue is full, since the next one follows soon.
    let flags = [[.alive], [.starting]].contains(states) ? Int32(MSG_DONTWAIT) : 0
    Self.send(Array(text.utf8), to: socket, descriptor, flags)
  }

  private func text(_ state: State) -> String {
    switch state {
    case .ready: "READY=1"
    case .reloading: "RELOADING=1\nMONOTONIC_USEC=\(MonotonicClock.now().nanoseconds / 1_000)"
    case .leaving: "STOPPING=1"
    case .alive: "WATCHDOG=1"
    // Long enough for the heartbeat after the next one. Chosen here.
    case .starting: "WATCHDOG=1\nEXTEND_TIMEOUT_USEC=\(Int64((pulse ?? .zero) * 3 / .microseconds(1)))"
    case .status(let text): "STATUS=\(text.split(whereSeparator: \.isNewline).joined(separator: " "))"
    }
  }

  private static func send(_ text: [UInt8], to name: String, _ descriptor: Int32, _ flags: Int32) {
    var name = Array(name.utf8)
    guard name.count <= UnixPath.limit else { return }
    if name.first == UInt8(ascii: "@") { name[0] = 0 }
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
    // All bytes of an abstract name count, so the length must be exact.
    let length = MemoryLayout<sockaddr_un>.offset(of: \.sun_path).map { $0 + name.count } ?? 0
    withUnsafePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { pointer in
        while sendto(descriptor, text, text.count, flags, pointer, socklen_t(length)) < 0, errno == EINTR {}
      }
    }
  }
}
