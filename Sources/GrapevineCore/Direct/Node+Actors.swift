// Messages between actor systems: direct messages that applications do not see.

extension Node {
  /// Starts delivering the messages of actor systems, as records with `isForActors`.
  ///
  /// - Throws: `DirectError.disabled`.
  package mutating func receiveActorMessages() throws(DirectError) {
    guard direct.isEnabled else { throw .disabled }
    direct.hasActors = true
  }

  /// Sends bytes to the actor system of one run of a member. `Effects.outcomes` reports only failure.
  ///
  /// - Parameters:
  ///   - head: Up to `Configuration.directLimit` bytes, or `directHeadLimit` beside a body; copied.
  ///   - body: Bytes that are not copied and arrive as an array of their own; not empty.
  /// - Throws: `DirectError`; nothing changed.
  package mutating func sendToActors(
    _ head: UnsafeRawBufferPointer, body: [UInt8]?, of id: StableID, run: MemberID, now: Instant
  ) throws(DirectError) -> UInt64 {
    try checkDirect()
    let member = try livingMember(id)
    guard member.run == run.value else { throw .unknownMember }
    var draft = DirectMessages.Draft()
    (draft.purpose, draft.isReported) = (.actor, true)
    guard let body else { return try direct.say(head, as: draft, to: member, now: now) }
    guard let place = direct.place(of: member, now: now) else { throw .wouldBlock }
    return try direct.offer(head: head, length: body.count, as: draft, in: place, now: now) { body }
  }

  /// Stops sending a message to one member. It has no outcome, and may have arrived.
  package mutating func withdrawDirect(_ token: UInt64) { direct.withdraw(token) }

  /// Returns whether a run has not confirmed all direct messages to it.
  package func hasUnconfirmedDirect(to run: MemberID) -> Bool {
    guard let place = direct.conversations.find(run.value) else { return false }
    return direct.conversations[place].waiting > 0
      || direct.long.uploads.contains { $0.conversation == place }
  }

  /// Returns the member whose latest known run is `run`, living or not. It searches all members.
  package func stableID(ofRun run: MemberID) -> StableID? {
    membership.table.place(ofAnyRun: run.value)
      .map { StableID(membership.table[$0].id) }
  }

  /// Returns whether a run of another member is alive, as far as this node knows.
  package func isLiving(_ id: StableID, run: MemberID) -> Bool { (try? livingMember(id))?.run == run.value }
}

extension Configuration {
  /// The longest head beside a body; see `Node.sendToActors`.
  package var directHeadLimit: Int { directLimit - Offer.lengthLimit }
}
