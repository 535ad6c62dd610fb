// Questions that get no answer: their handler has failed, or the member that was asked is gone.

extension Node {
  /// Closes a question of a member without an answer, and tells the asker why.
  ///
  /// An asker that did not pass `acceptsFailures`, such as release 0.9.0, is sent nothing.
  ///
  /// - Parameter reason: UTF-8, which is truncated to one datagram; copied.
  /// - Throws: The errors of `answer`; nothing changed.
  package mutating func fail(_ question: UInt64, because reason: UnsafeRawBufferPointer, now: Instant)
    throws(DirectError)
  {
    let (open, asker): (Question, MemberEntry) = try openQuestion(question, now: now)
    if open.call & SayHeader.acceptsFailures != 0 {
      var draft: DirectMessages.Draft = replyDraft(to: open)
      draft.isFailure = true
      let text = UnsafeRawBufferPointer(rebasing: reason.prefix(direct.payloadLimit))
      _ = try direct.say(text, as: draft, to: asker, now: now)
    }
    direct.calls.close(question)
  }

  /// Returns a question that can still be answered or failed, and its asker.
  func openQuestion(_ question: UInt64, now: Instant) throws(DirectError) -> (Question, MemberEntry) {
    try checkDirect()
    guard let open = direct.calls.question(question, now: now) else { throw .notOpen }
    let asker: MemberEntry = try recipient(StableID(open.asker))
    guard asker.run == open.run else { throw .unknownMember }
    return (open, asker)
  }

  /// Returns the draft of an answer or a failure, with the random delay that the asker has requested.
  mutating func replyDraft(to question: Question) -> DirectMessages.Draft {
    var draft = DirectMessages.Draft()
    (draft.purpose, draft.call) = (.answer, question.call)
    if question.spread > 0 { draft.delay = UInt64(direct.generator.below(Int(clamping: question.spread))) }
    return draft
  }

  /// Returns the living members of an audience, by their runs.
  package func addressees(of audience: Audience) -> [MemberID: StableID] {
    var found: [MemberID: StableID] = [:]
    func add(_ member: MemberEntry) { found[MemberID(member.run)] = StableID(member.id) }
    switch audience {
    case .all: membership.table.forEachLivingOther { member, _ in add(member) }
    case .tagged(let key, let value):
      let (key, value): ([UInt8], [UInt8]) = (Array(key.utf8), Array(value.utf8))
      membership.table.forEachLivingOther { member, tags in
        if MemberData.has(tags, key: key, value: value) { add(member) }
      }
    case .members(let ids):
      for id in ids { if let member = try? recipient(id) { add(member) } }
    }
    return found
  }

  /// Returns whether a run of a member, which may be this node, can still answer.
  package func canAnswer(_ id: StableID, run: MemberID) -> Bool { (try? recipient(id))?.run == run.value }
}
