// A node's members, as kept over a restart, so that it can join again without an address.

/// A member to contact after a restart.
package struct RememberedMember: Sendable, Equatable {
  /// The member's stable id.
  package var id: StableID
  /// Its last known run.
  package var run: MemberID
  /// Its name; nil when its address identifies it.
  package var name: String?
  /// Its last known address.
  package var endpoint: Endpoint
  /// Its last known incarnation.
  package var incarnation: UInt32

  /// Creates a record of a member; `id` is derived from the name or the address.
  package init(run: MemberID, name: String?, endpoint: Endpoint, incarnation: UInt32) {
    id = name.map { StableID(name: $0) } ?? StableID(address: endpoint)
    self.run = run
    self.name = name
    self.endpoint = endpoint
    self.incarnation = incarnation
  }
}

/// The members that a node knew, and its own incarnation.
package struct MemberSnapshot: Sendable, Equatable {
  /// The node's own incarnation; 0 when it never announced itself.
  package var incarnation: UInt32
  /// The other members: first the living, then the failed.
  package var members: [RememberedMember]

  /// Creates a snapshot.
  package init(incarnation: UInt32 = 0, members: [RememberedMember] = []) {
    self.incarnation = incarnation
    self.members = members
  }
}
