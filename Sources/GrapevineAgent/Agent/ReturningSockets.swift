// Members in a directory of Unix sockets that was removed and recreated, as at a logout and the next login.

import Grapevine
import GrapevineTransport

/// The sockets of the members that an agent is to join.
struct ReturningSockets {
  private let contacts: [UnixAddress]

  /// Finds them among the contacts; there are none to wait for when the agent has a number of its own.
  init(of options: AgentOptions) {
    guard UnixAddress.isWritten(options.node.bind), let own = try? UnixAddress(options.node.bind),
      own.number == 0
    else {
      contacts = []
      return
    }
    contacts = options.contacts.compactMap { contact in
      guard UnixAddress.isWritten(contact), var address = try? UnixAddress(contact) else { return nil }
      address.directory = address.directory ?? own.directory
      return address
    }
  }

  private var isOneThere: Bool { contacts.contains(where: \.isTaken) }

  /// Waits for one of the sockets, since running members recreate theirs within a second. An agent that bound
  /// first would occupy their numbers and stay alone.
  func wait() async {
    guard !contacts.isEmpty, !isOneThere else { return }
    for _ in 0..<20 where !isOneThere { try? await Task.sleep(for: .milliseconds(100)) }
    // The other sockets follow shortly.
    if isOneThere { try? await Task.sleep(for: .seconds(1)) }
  }
}
