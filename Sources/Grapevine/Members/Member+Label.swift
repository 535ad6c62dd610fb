// Members as people read them.

import GrapevineCore
import GrapevineTransport

extension Member {
  /// A label for display: the member's name, or its address if it has no name.
  public var label: String { name ?? endpoint.text }

  /// Whether the member's status is `alive` or `suspect`.
  public var isLiving: Bool { status == .alive || status == .suspect }

  /// Sorts members by label, and those with equal labels by id.
  static func sorted(_ members: [Member]) -> [Member] {
    // Each label is made once: the text of an address costs more than comparing it.
    let labelled: [(label: String, member: Member)] = members.map { ($0.label, $0) }
    let ordered = labelled.sorted { left, right in
      if left.label != right.label { return left.label < right.label }
      return left.member.id < right.member.id
    }
    return ordered.map { $0.member }
  }
}

extension Member: CustomStringConvertible {
  /// Such as `web-1 at 10.0.0.4:7946, alive`.
  public var description: String {
    name == nil ? "\(endpoint), \(status)" : "\(label) at \(endpoint), \(status)"
  }
}

extension MemberEvent: CustomStringConvertible {
  /// Such as `joined: web-1 at 10.0.0.4:7946, alive`.
  public var description: String { "\(change): \(member)" }
}
