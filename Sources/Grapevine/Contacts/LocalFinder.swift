// Members on the local network, found on a thread of its own.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Asks the local network for members, and answers for this node, until it is released.
final class LocalFinder: EventLoopClient, @unchecked Sendable {
  /// The contact that stands for this search, as in `--join lan`.
  static let name = "lan"
  /// The multicast group of the search. Chosen here, in the local scope: no router forwards its datagrams (RFC 2365
  /// §6.1).
  static let group = Endpoint(ipv4: 0xefff_4756, port: 17_946)

  /// The state shared by the node's thread and the search's.
  private struct Shared {
    var found: [Endpoint] = []
    var patientUntil: Instant
    var memberCount = 0
  }

  private let shared: Mutex<Shared>
  private let socket: MulticastSocket
  private let loop: EventLoop
  private let wake: @Sendable () -> Void
  /// Used on the loop's thread only.
  private var search: LocalSearch

  /// Datagrams taken at once. Chosen here.
  private static let batch = 64

  /// Starts the search.
  ///
  /// - Parameters:
  ///   - bound: The node's address. The search stays in the network of that address; 0.0.0.0 stands for all networks.
  ///   - wake: Wakes the node when the members found have changed.
  init(clusterName: String, otherName: String? = nil, bound: Endpoint, wake: @escaping @Sendable () -> Void)
    throws(TransportError)
  {
    let address = bound.ipv4.flatMap { $0 == 0 ? nil : $0 }
    var entropy = SystemRandomNumberGenerator()
    search = LocalSearch(
      clusterName: clusterName, otherName: otherName, port: bound.port, seed: entropy.next(),
      now: MonotonicClock.now())
    shared = Mutex(Shared(patientUntil: search.patientUntil))
    socket = try MulticastSocket(group: Self.group, address: address)
    loop = try EventLoop(name: "grapevine-lan")
    self.wake = wake
    try loop.watch(socket.fileDescriptor)
    loop.attach(self)
  }

  deinit { loop.stop() }

  /// Members that were heard of.
  var found: [Endpoint] { shared.withLock { $0.found } }

  /// When to found a cluster, unless a member is found before.
  var foundsAt: Instant { shared.withLock { $0.patientUntil } }

  /// Says how many members the node knows, itself among them; 0 while it joins.
  func setMemberCount(_ count: Int) {
    let isNew = shared.withLock { shared in
      defer { shared.memberCount = count }
      return shared.memberCount != count
    }
    // The pause until the next question is another one.
    if isNew { loop.wake() }
  }

  func step(readable: Bool, writable: Bool) -> EventLoopWait {
    let now = MonotonicClock.now()
    search.memberCount = shared.withLock { $0.memberCount }
    let before = search.found
    // One byte more than a call has, so that longer datagrams are recognised.
    var buffer = [UInt8](repeating: 0, count: LocalCall.length + 1)
    for _ in 0..<Self.batch {
      guard let datagram = buffer.withUnsafeMutableBytes({ socket.receive(into: $0) }) else { break }
      guard let call = LocalCall(buffer.prefix(datagram.count)) else { continue }
      if let answer = search.receive(call, from: datagram.source, now: now) { socket.send(answer.bytes) }
    }
    if let question = search.question(now: now) { socket.send(question.bytes) }
    shared.withLock { [search] in ($0.found, $0.patientUntil) = (search.found, search.patientUntil) }
    if search.found != before { wake() }
    return EventLoopWait(deadline: search.deadline)
  }
}
