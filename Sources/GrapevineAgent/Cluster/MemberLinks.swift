// The links of one member, as agents exchange them.

import Grapevine
import GrapevineConsole
import GrapevineCore

/// The links of one member.
struct MemberLinks: Equatable, Sendable {
  struct Link: Equatable, Sendable {
    /// The member at the other end, as `StableID` is written.
    var member: String
    /// In nanoseconds; 0 before the first measurement.
    var roundTrip: UInt64
    /// Whether messages are pushed on it, rather than announced.
    var isTree: Bool

    fileprivate var json: String { "[\"\(member)\",\(roundTrip),\(isTree ? 1 : 0)]" }
  }

  private(set) var links: [Link] = []

  /// Collects a node's links to those neighbours that are among `members`.
  init(of node: GossipNode, among members: [Member]) async {
    let present = await node.links
    for link in present {
      guard let member = members.first(where: { $0.run == link.member }) else { continue }
      links.append(Link(member: member.id.description, roundTrip: link.roundTrip, isTree: link.isTree))
    }
    // Tree links first, in case not all fit into an answer.
    links.sort { ($0.isTree ? 0 : 1, $0.member) < ($1.isTree ? 0 : 1, $1.member) }
  }

  /// Reads another agent's answer; returns nil if it has no links.
  init?(_ answer: JSONValue) {
    guard case .array(let list)? = answer["links"] else { return nil }
    for case .array(let parts) in list {
      // Accepts only a valid id, since clients display it.
      guard parts.count == 3, let member = parts[0].text, member.utf8.count == 16,
        Hexadecimal.bytes(member) != nil, let roundTrip = parts[1].count
      else { return nil }
      links.append(Link(member: member, roundTrip: roundTrip, isTree: parts[2].count == 1))
    }
  }

  /// Returns the first links that fit into an answer of `bytes`.
  func cut(to bytes: Int) -> MemberLinks {
    var (cut, room) = (self, bytes - 16)
    cut.links = links.prefix { link in
      room -= link.json.utf8.count + 1
      return room >= 0
    }.map { $0 }
    return cut
  }

  /// A list of ID, round trip, and 1 for links that messages are pushed on.
  var json: String { "[" + links.map(\.json).joined(separator: ",") + "]" }
}
