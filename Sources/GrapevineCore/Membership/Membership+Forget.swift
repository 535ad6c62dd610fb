// Members that a user declares gone for good, such as decommissioned machines.
//
//   FORGET   member(8)  run(8)        as a broadcast, behind the empty tag
//
// Its entry stays in the table as long as those of other departed members, but hidden. So late updates do not
// bring it back; its own new announcement does.

/// Why a member cannot be forgotten.
@nonexhaustive
public enum ForgetError: Error, Equatable, Sendable {
  /// No member is known by this id, or it is forgotten already.
  case unknownMember
  /// The member is alive, or may be: it would be back at once.
  case living
  /// The node is not a member of a cluster.
  case notConnected
  /// There is no room for the announcement now. Try again later.
  case wouldBlock
}

extension SystemMessage {
  /// Declares that a member will not return.
  static let forget: UInt8 = 0x40
}

extension Node {
  /// Removes a failed or left member from the lists of all members. It is listed again if it returns.
  ///
  /// - Throws: `ForgetError`; nothing changed.
  package mutating func forget(_ id: StableID, now: Instant, into effects: inout Effects) throws(ForgetError)
  {
    guard lifecycle == .connected else { throw .notConnected }
    guard let place = membership.table.find(id.value), !membership.table[place].isHidden else {
      throw .unknownMember
    }
    guard membership.table[place].isGone else { throw .living }
    let run = membership.table[place].run
    do throws(DirectError) {
      try broadcastSystem(now: now) { writer in
        writer.write(SystemMessage.forget)
        writer.write(id.value)
        writer.write(run)
      }
    } catch {
      throw .wouldBlock
    }
    membership.hide(place, into: &effects)
  }

  /// Handles FORGET from another member.
  mutating func onForget(_ payload: UnsafeRawBufferPointer, now: Instant, into effects: inout Effects) {
    var cursor = Cursor(
      RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: payload[SystemMessage.header...])))
    do throws(DecodeError) {
      let (id, run) = (try cursor.read(UInt64.self), try cursor.read(UInt64.self))
      membership.onForget(id, run: run, now: now, counters: &counters, into: &effects)
    } catch {
      counters.droppedInvalid &+= 1
    }
  }
}

extension Membership {
  /// Forgets a run of a member; a later run is not affected.
  fileprivate mutating func onForget(
    _ id: UInt64, run: UInt64, now: Instant, counters: inout Counters, into effects: inout Effects
  ) {
    guard isOpen, let place = table.find(id), table[place].run == run else { return }
    guard place != MemberTable.own else {
      // The declaration was wrong. This node announces itself again, and members that forgot it list it
      // again.
      if isAnnounced, !hasLeft { refute(above: table[place].incarnation, now: now, counters: &counters) }
      return
    }
    hide(place, into: &effects)
  }

  /// Hides a departed member. One that this node considers alive is hidden once its failure is detected.
  fileprivate mutating func hide(_ place: Int, into effects: inout Effects) {
    let hadFailed = table[place].hasFailed && !table[place].isForgotten
    table.update(place) { $0.isForgotten = true }
    reconnects.unhint(place, in: table)
    if hadFailed { report(.left, place, into: &effects) }
  }
}
