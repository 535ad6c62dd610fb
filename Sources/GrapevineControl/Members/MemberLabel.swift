// How lines of output name a member.

import GrapevineConsole

/// The name and address of a member.
package struct MemberLabel: Equatable, Sendable {
  package var name: String?
  package var address: String

  package init(name: String? = nil, address: String) { (self.name, self.address) = (name, address) }

  /// The name, or the address of a member without one.
  package var text: String { Terminal.printable(name ?? address) }
}
