// Cuts, overrun logs and the account of a member's messages.

@testable import GrapevineCore

extension World {
  /// Drops all datagrams between pairs of addresses.
  func cut(_ pairs: (Int, Int)...) {
    isLost = { packet in
      pairs.contains { Set([Self.endpoint($0), Self.endpoint($1)]) == [packet.source, packet.destination] }
    }
  }

  /// Broadcasts more than the small log holds, as fast as the member accepts it, and returns the number of messages.
  @discardableResult
  func overrun(from member: Member, count: Int = 200) -> Int {
    var left = count
    _ = run(60_000) {
      left -= fill(member, limit: left)
      return left == 0
    }
    return count - left
  }

  /// Lets a member join, send one message and leave.
  func runJob(_ number: Int, at contact: Int = 1, configuration: Configuration = World.small) throws {
    let job = try add(number, configuration: configuration)
    join(job, [Self.endpoint(contact)])
    _ = run(5_000) { job.node.lifecycle == .connected }
    try broadcast("job \(number)", from: job)
    leave(job)
    _ = run(5_000) { job.node.lifecycle == .disconnected }
    crash(job)
  }
}

extension Member {
  /// The messages of a sender that its gaps named.
  func reported(of sender: Member) -> Int {
    gaps.reduce(0) { sum, gap in
      guard case .gap(sender.id, _, _, let missing, _) = gap else { return sum }
      return sum + Int(missing)
    }
  }

  /// The messages of a sender that it delivered or reported.
  func settled(of sender: Member) -> Int {
    deliveries.count { $0.origin == sender.id.value } + reported(of: sender)
  }

  func count(of kind: Notice.Kind) -> Int { notices.count { $0.kind == kind } }
}
