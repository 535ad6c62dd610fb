// The operator of a run: deploys and meetings take several steps, and wait for the members.

import GrapevineCore

/// Carries out deploys and meetings.
final class MessageOperator {
  /// Seconds after which a join is repeated, and after which a deploy no longer waits for a member. Chosen here.
  private static let retry: Double = 5
  private static let patience: Double = 60

  private let simulation: Simulation
  private let members: MessageMembers
  private let ledger: DeliveryLedger
  /// The two members that were last told to link, until they have.
  private var joining: (member: Int, other: Int)?
  /// The deploys and meetings that have not ended.
  private(set) var unfinished: Int = 0

  init(_ simulation: Simulation, _ members: MessageMembers, _ ledger: DeliveryLedger) {
    (self.simulation, self.members, self.ledger) = (simulation, members, ledger)
  }

  /// Restarts members in order, each when the one before it is back.
  ///
  /// - Parameters:
  ///   - absence: Seconds between the end of a member and its start.
  ///   - pause: Seconds between its return and the next stop.
  func deploy(_ order: ArraySlice<Int>, absence: Double, pause: Double) {
    guard let member = order.first else { return }
    guard members.mayStop(member) else { return deploy(order.dropFirst(), absence: absence, pause: pause) }
    members.stop(member, isKill: false, absence: absence)
    let latest: Instant = simulation.now.moved(by: Self.patience)
    wait(until: { [unowned self] in members.isUp(member) || simulation.now > latest }) { [unowned self] in
      after(pause) { [unowned self] in deploy(order.dropFirst(), absence: absence, pause: pause) }
    }
  }

  /// Tells a member to join one of the other cluster, and repeats that until a link between the two has lasted.
  func meet(_ member: Int, _ other: Int) {
    guard !members.areMerged else { return members.merge() }
    if !members.areLinked, let one = members.free(like: member), let two = members.free(like: other) {
      joining = (one, two)
      simulation.meet(two, from: one)
    }
    after(Self.retry) { [unowned self] in meet(member, other) }
  }

  /// Handles a new link. `grapevine join` returns at that moment.
  func didLink(_ member: Int, to other: MemberID) {
    guard let pair = joining, pair.member == member, simulation.identity(of: pair.other) == other else {
      return
    }
    joining = nil
    ledger.didMeet(at: simulation.now)
  }

  private func wait(until condition: @escaping () -> Bool, then action: @escaping () -> Void) {
    after(MessageMembers.tick) { [unowned self] in
      condition() ? action() : wait(until: condition, then: action)
    }
  }

  private func after(_ seconds: Double, _ action: @escaping () -> Void) {
    unfinished += 1
    simulation.at(simulation.now.moved(by: seconds)) { [unowned self] _ in
      unfinished -= 1
      action()
    }
  }
}
