// The client's side of the control socket.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// A connection to an agent's control socket.
package final class ControlConnection {
  package let path: String
  /// The socket, for callers that poll several connections.
  package let descriptor: Int32
  private var incoming: [UInt8] = []
  private var start = 0
  /// How much of `incoming` is known to have no end of a line.
  private var searched = 0
  private let lineLimit: Int
  /// Whether incoming bytes belong to a line that was too long.
  private var isSkipping = false
  /// Whether a watch ended because the reader of its output is gone.
  package private(set) var isUnread = false

  /// Whether `next` has returned all bytes that were received.
  package var isDrained: Bool { start == incoming.count }

  /// The buffer of one read.
  private var scratch = [UInt8](repeating: 0, count: 64 << 10)
  /// The longest line about members. Chosen here: far beyond a member with the most and longest tags.
  package static let lineLimit = 64 << 10
  /// The timeout for connecting and for each write of a request, in milliseconds.
  private let patience: Int32

  /// Connects to the agent and sends a request.
  ///
  /// - Parameters:
  ///   - value: The bytes that follow the line, if it announces any.
  ///   - lineLimit: The longest line of an answer.
  ///   - patience: The timeout for connecting and for each write of the request, in milliseconds. Chosen
  ///     here: a running agent needs far less.
  ///   - trusted: The users that the agent may run as: this one, root, which can act as this one anyway, and for root the
  ///     one of the service. An agent that admits a group of this process is trusted too: see `GroupSocket`.
  /// - Throws: `ControlFailure` when no agent listens, or it runs as another user; then nothing was sent.
  package init(
    path: String, request: String, value: [UInt8] = [], lineLimit: Int = ControlConnection.lineLimit,
    patience: Int32 = 10_000, trusted: [uid_t] = [geteuid(), 0] + ControlPlace.serviceUsers
  ) throws(ControlFailure) {
    try UnixSocket.check(path: path)
    self.path = path
    self.lineLimit = lineLimit
    self.patience = patience
    descriptor = UnixSocket.make()
    guard descriptor >= 0 else { throw ControlFailure("cannot create a socket", error: -descriptor) }
    // Before connecting, which would block forever on the full backlog of a stopped agent.
    UnixSocket.makeNonBlocking(descriptor)
    let error = Self.connect(descriptor, to: path, within: patience)
    switch -error {
    case 0: break
    case ECONNREFUSED: throw ControlFailure("no agent listens at \(path): it has exited")
    case ENOENT:
      throw ControlFailure(
        "there is no control socket \(path): start that agent, or choose another one\(AgentSearch().alternatives)"
      )
    case EAGAIN: throw silence()
    case EACCES:
      throw ControlFailure(
        "this user may not use the agent at \(path): run this as the agent's user, or as a user of its --admit-group"
      )
    default: throw ControlFailure("cannot connect to the agent at \(path)", error: -error)
    }
    try Self.check(UnixRights.peer(of: descriptor), among: trusted, at: path)
    try send(Array("\(request)\n".utf8) + value)
  }

  /// Connects, and retries until the timeout while the listener's backlog is full (EAGAIN, connect(2)).
  private static func connect(_ descriptor: Int32, to path: String, within patience: Int32) -> Int32 {
    let end = MonotonicClock.now() + Nanoseconds(patience) * 1_000_000
    while true {
      let error = UnixSocket.connect(descriptor, to: path)
      guard error == -EAGAIN || error == -EINTR, MonotonicClock.now() < end else { return error }
      poll(nil, 0, pause)
    }
  }

  /// Milliseconds between two attempts to connect. Chosen here.
  private static let pause: Int32 = 20

  /// Refuses a listener that runs as another user. In a directory that others can write to, any user can create the
  /// socket of a false agent, which would read the requests and make up answers.
  private static func check(
    _ listener: uid_t?, among trusted: [uid_t], at path: String
  ) throws(ControlFailure) {
    guard let listener else { throw ControlFailure("the system does not report who listens at \(path)") }
    guard !trusted.contains(listener), !GroupSocket.isTrusted(path) else { return }
    throw ControlFailure(
      "another user (\(listener)) listens at \(path), so no request was sent: if the agent is that "
        + "user's, run this as that user, as with sudo -u '#\(listener)'; if not, name yours with --agent")
  }

  deinit {
    if descriptor >= 0 { close(descriptor) }
  }

  /// Writes a request.
  ///
  /// An agent may refuse a request before it has read all of it. The rest is not sent then, and its answer is read.
  package func send(_ bytes: [UInt8]) throws(ControlFailure) {
    var rest = bytes[...]
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
      if count > 0 {
        rest = rest.dropFirst(count)
      } else if errno == EAGAIN {
        var wait = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        guard poll(&wait, 1, patience) != 0 else { throw silence() }
      } else if errno != EINTR {
        return
      }
    }
  }

  private func silence() -> ControlFailure {
    ControlFailure("the agent at \(path) does not respond: it may be stopped or overloaded")
  }

  /// Returns the next line of the response without its newline; nil when the agent has closed the connection,
  /// or `isUnread`.
  ///
  /// - Parameter milliseconds: The timeout; nil for none.
  /// - Throws: `ControlFailure` on timeout, or when the line is too long.
  package func next(within milliseconds: Int32?) throws(ControlFailure) -> [UInt8]? {
    while true {
      if let stop = incoming[searched...].firstIndex(of: UInt8(ascii: "\n")) {
        defer { (start, searched) = (stop + 1, stop + 1) }
        return Array(incoming[start..<stop])
      }
      incoming.removeFirst(start)
      (start, searched) = (0, incoming.count)
      guard incoming.count <= lineLimit else {
        throw ControlFailure("the process at \(path) is not an agent: it sent an unterminated line")
      }
      guard try receive(within: milliseconds) else { return nil }
    }
  }

  /// Returns the next bytes of the response; nil when the agent closes the connection first.
  ///
  /// - Parameter milliseconds: The timeout of each read.
  package func next(count: Int, within milliseconds: Int32) throws(ControlFailure) -> [UInt8]? {
    while incoming.count - start < count {
      guard try receive(within: milliseconds) else { return nil }
    }
    defer { (start, searched) = (start + count, start + count) }
    return Array(incoming[start..<start + count])
  }

  /// Passes the lines that were received to `take`, without waiting. Lines beyond the limit are dropped.
  ///
  /// - Returns: False when the agent has closed the connection.
  package func takeReady(_ take: (ArraySlice<UInt8>) -> Void) -> Bool {
    let count = readOnce()
    guard count > 0 else { return count < 0 && (errno == EINTR || errno == EAGAIN) }
    while let stop = incoming[searched...].firstIndex(of: UInt8(ascii: "\n")) {
      if !isSkipping { take(incoming[start..<stop]) }
      (start, searched, isSkipping) = (stop + 1, stop + 1, false)
    }
    incoming.removeFirst(start)
    if incoming.count > lineLimit { (incoming, isSkipping) = ([], true) }
    (start, searched) = (0, incoming.count)
    return true
  }

  /// Standard output, or -1 where its end cannot be awaited. Darwin's poll(2) watches only for what is asked, and looks for
  /// POLLHUP as it does for input (XNU, `poll_nocancel`), which a terminal or a file would have.
  private static var watchedOutput: Int32 {
    #if os(Linux)
      return 1
    #else
      var status: stat = stat()
      return fstat(1, &status) == 0 && status.st_mode & S_IFMT == S_IFIFO ? 1 : -1
    #endif
  }

  /// Waits for some time; returns false at once when the reader of standard output is gone.
  package static func wait(milliseconds: Int32) -> Bool {
    var output: pollfd = pollfd(fd: watchedOutput, events: Int16(POLLHUP), revents: 0)
    return poll(&output, 1, milliseconds) <= 0
  }

  private func receive(within milliseconds: Int32?) throws(ControlFailure) -> Bool {
    // A watch also ends when the reader of its output is gone, before there is something to write.
    var wait = [
      pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0),
      pollfd(fd: milliseconds == nil ? Self.watchedOutput : -1, events: Int16(POLLHUP), revents: 0),
    ]
    let ready = poll(&wait, 2, milliseconds ?? -1)
    if ready < 0, errno == EINTR { return true }
    guard ready > 0 else { throw silence() }
    if wait[0].revents == 0 {
      isUnread = true
      return false
    }
    let count = readOnce()
    return count > 0 || (count < 0 && (errno == EINTR || errno == EAGAIN))
  }

  /// Appends the available bytes to `incoming`; returns the result of read(2).
  private func readOnce() -> Int {
    let count = scratch.withUnsafeMutableBytes { read(descriptor, $0.baseAddress, $0.count) }
    if count > 0 { incoming += scratch[..<count] }
    return count
  }
}
