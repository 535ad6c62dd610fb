// Who may use the control socket besides the agent's user and root, and for which requests.

import GrapevineConsole
import GrapevinePlatform
import GrapevineTransport

/// The group of `--admit-group`.
struct AdmittedGroup: Equatable, Sendable {
  let id: gid_t

  /// The requests that its users may send. A new request is refused until it is listed here and in Docs/security.md.
  static let requests: Set<String> = [
    "keep-open", "health", "events", "members", "watch", "near", "rtt", "owner", "broadcast", "send",
    "listen",
    "ask", "question", "answer", "requests", "serve", "tuple-get", "tuple-put", "tuple-remove", "tuple-list",
    "tuple-watch",
    "tuple-count",
  ]

  /// Looks a group up by its number or name.
  init(_ text: String) throws(ControlFailure) {
    guard let id = gid_t(text) ?? getgrnam(text)?.pointee.gr_gid, id != .max else {
      throw ControlFailure("there is no group \(quoted(text)): create it, or pass a numeric group id")
    }
    self.id = id
  }

  /// Whether the client at a connection is the agent's user or root.
  ///
  /// In a user namespace, all unmapped users have one id (user_namespaces(7)), which therefore proves nothing.
  static func isPrivileged(_ connection: Int32) -> Bool {
    guard let user = UnixRights.peer(of: connection), user != OverflowID.user else { return false }
    return user == geteuid() || user == 0
  }
}

extension Option {
  static let admitGroup: Option = Option(
    name: "--admit-group", placeholder: "GROUP", value: .text(default: ""),
    help:
      "Allow this group's users to use the control socket for messages, tuples, member lists and "
      + "health, but not for files, keys or membership changes",
    defaultText: "only the agent's user and root")
}
