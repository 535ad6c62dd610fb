// The member list, on the node's thread.

import GrapevineCore
import GrapevineTransport

extension NodeClient {
  /// Returns the present members and all their later changes.
  func watchMembers() -> MemberWatch {
    // The present members include earlier changes. Reporting those now keeps them out of the new watch.
    report()
    return MemberWatch(present: Member.sorted(driver.node.members), events: events.subscribeToMembers(.list))
  }

  /// Removes a member that has failed or left from all members' lists.
  func forget(_ id: StableID) throws(ForgetError) -> Attempt<Void> {
    do throws(ForgetError) {
      try driver.node.forget(id, now: MonotonicClock.now(), into: &driver.effects)
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
    report()
    return .done(())
  }
}
