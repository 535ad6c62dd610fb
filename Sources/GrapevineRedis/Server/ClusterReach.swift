// How much of its cluster a server's agent sees, and whether that is enough to serve.

import GrapevineCore

/// Decides when an agent with `RedisRules.leastMembers` stops serving.
struct ClusterReach {
  /// The members that the agent is in touch with, itself included.
  private(set) var members: Int = 1
  private(set) var isCutOff: Bool = false
  /// Whether it has seen too few for too long.
  private(set) var isDown: Bool = false
  /// When that will be so; `never` while it sees enough, and while it is down.
  private(set) var deadline: Instant = .never

  mutating func update(members: Int, isCutOff: Bool, _ rules: RedisRules, now: Instant) {
    (self.members, self.isCutOff) = (members, isCutOff)
    guard let least = rules.leastMembers, members < least.count else {
      (isDown, deadline) = (false, .never)
      return
    }
    if !isDown { deadline = min(deadline, now + least.timeout) }
  }

  /// Returns true when the agent goes down.
  mutating func advance(now: Instant) -> Bool {
    guard now >= deadline else { return false }
    (isDown, deadline) = (true, .never)
    return true
  }
}

extension RedisServer {
  /// Why commands are refused while the agent is down.
  var downCause: String {
    "this agent sees \(reach.members) of the \(rules.leastMembers?.count ?? 0) members that --redis-min-members asks for"
  }

  /// Handles a change of the members that the agent sees.
  func didReach(members: Int, isCutOff: Bool) {
    let wasDown: Bool = reach.isDown
    reach.update(members: members, isCutOff: isCutOff, rules, now: now)
    if wasDown, !reach.isDown {
      host.report("this agent sees \(members) members, and serves Redis clients again")
    }
  }

  /// Closes all subscribers once the agent has seen too few members for too long.
  func checkReach() {
    guard reach.advance(now: now) else { return }
    host.report("\(downCause): it closes Redis subscribers, and refuses PUBLISH and PING. Check its network")
    for client in clients.values where client.subscriptions.count > 0 { closeCutOff(client) }
  }

  /// Closes a subscriber without an error: clients retry a connection, but not a refused subscription.
  func closeCutOff(_ client: RedisClient) {
    counted.closedCutOff += 1
    clients.send(client)
    clients.close(client)
  }
}
