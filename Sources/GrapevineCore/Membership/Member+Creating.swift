// Creating members outside a node's table, for programs that display them or test with them.

extension Member {
  /// Creates a member of which little is known: its `incarnation` and `protocolVersion` are 0.
  ///
  /// - Parameter since: When it got its `status`, on the clock of the node's driver.
  public init(
    id: StableID, run: MemberID, endpoint: Endpoint, name: String? = nil, tags: [String: String] = [:],
    status: MemberStatus = .alive, since: Instant = Instant()
  ) {
    self.init(
      id: id, run: run, name: name, endpoint: endpoint, incarnation: 0, protocolVersion: 0, tags: tags,
      status: status, since: since)
  }
}
