// The node's listening side: a ROUTER for all bound endpoints, and its clients.

import GrapevineCore
import GrapevineTransport
import ZeroMQ

/// One client of the node's listening side.
struct Client {
  /// The ROUTER's id for it.
  let routingID: [UInt8]
  /// The engine's link; nil while it is not listened to.
  var link: Int?
  /// Its identity, as told in the handshake.
  var peer: MemberID?
  /// The descriptor of its connection; nil over inproc, which tells of no connections.
  var descriptor: Int32?
  /// Until when its messages are dropped unread.
  var ignoredUntil = Instant()
  /// When it is forgotten after its connection was lost. Its earlier messages are still to be read.
  var leavesAt = Instant.never
}

/// The ROUTER, its monitor and its clients.
final class Listener {
  let socket: ZeroMQSocket
  private(set) var monitor: ZeroMQMonitor?
  /// Those with a link, and those not listened to; bounded by `ignoredLimit` and the engine's links.
  private(set) var clients: [Client] = []
  /// The places in `clients` by routing id, and by link.
  private var placesByID: [[UInt8]: Int] = [:]
  private var placesByLink: [Int: Int] = [:]
  /// The last sender, which is often the next one, too.
  private var last = 0
  var isReadable = true
  var isMonitorReadable = true
  private var hasDomain = false
  /// Those that were refused and told so lately.
  private var told: [(routingID: [UInt8], at: Instant)] = []
  /// When the clients were last asked whether they are there.
  var probedAt: Instant?

  /// The tag of the ROUTER at the poller; the monitor has the next.
  static let tag: UInt32 = 0
  /// Clients that are remembered as not worth listening to. Chosen here; more displace the oldest.
  static let ignoredLimit = 256

  init(_ settings: SocketSettings, poller: ReadyQueue) throws(ZeroMQError) {
    socket = try settings.socket(.router)
    try socket.setRouterMandatory(true)
    let monitor = try ZeroMQMonitor(socket)
    try poller.add(socket, tag: Self.tag)
    do {
      try poller.add(monitor.socket, tag: Self.tag + 1)
    } catch {
      poller.remove(socket)
      throw error
    }
    self.monitor = monitor
  }

  /// Binds. Earlier endpoints keep their security.
  func bind(_ endpoint: String, _ security: ZGossipServerSecurity) throws(ZeroMQError) -> String {
    switch security {
    case .none:
      try socket.setCurveServer(nil)
      if hasDomain { try socket.setAuthenticationDomain(nil) }
    case .curveServer(let keys, let allowed):
      try socket.setCurveServer(keys)
      if let allowed {
        try socket.setAuthenticationDomain(try socket.context.admit(only: allowed))
        hasDomain = true
      } else if hasDomain {
        try socket.setAuthenticationDomain(nil)
      }
    }
    try socket.setIPv6(endpoint.isIPv6)
    return try socket.bind(endpoint)
  }

  /// The place of a client in `clients`; nil when it is new.
  func find(_ routingID: UnsafeRawBufferPointer) -> Int? {
    if last < clients.count, clients[last].routingID.elementsEqual(routingID) { return last }
    guard let index = placesByID[Array(routingID)] else { return nil }
    last = index
    return index
  }

  /// The place of the client with the given link.
  func find(link: Int) -> Int? { placesByLink[link] }

  /// Takes a client in; returns its place.
  func add(_ client: Client) -> Int {
    clients.append(client)
    enter(clients.count - 1)
    return clients.count - 1
  }

  func update(_ index: Int, _ body: (inout Client) -> Void) {
    if let link = clients[index].link { placesByLink[link] = nil }
    body(&clients[index])
    enter(index)
  }

  /// Forgets a client; the last one takes its place.
  func remove(_ index: Int) {
    clients.swapAt(index, clients.count - 1)
    let client = clients.removeLast()
    placesByID[client.routingID] = nil
    if let link = client.link { placesByLink[link] = nil }
    if index < clients.count { enter(index) }
  }

  private func enter(_ index: Int) {
    placesByID[clients[index].routingID] = index
    if let link = clients[index].link { placesByLink[link] = index }
  }

  /// Does not listen to a client until the given time.
  func ignore(_ index: Int, until time: Instant) {
    update(index) { ($0.link, $0.ignoredUntil) = (nil, time) }
    let ignored = clients.indices.filter { clients[$0].link == nil }
    guard ignored.count > Self.ignoredLimit else { return }
    if let oldest = ignored.min(by: { clients[$0].ignoredUntil < clients[$1].ignoredUntil }) {
      remove(oldest)
    }
  }

  /// Notes that the connection with a descriptor is lost.
  func lost(_ descriptor: Int32, now: Instant) {
    guard let index = clients.firstIndex(where: { $0.descriptor == descriptor }) else { return }
    clients[index].descriptor = nil
    clients[index].leavesAt = now + Self.leavingTime
  }

  /// A client that is to be forgotten now; nil when there is none.
  func leaver(now: Instant) -> Int? { clients.firstIndex { $0.leavesAt <= now } }

  /// When the next client is to be forgotten.
  var nextLeave: Instant { clients.reduce(.never) { min($0, $1.leavesAt) } }

  /// Whether the sender of the last message may be told that it is unknown. Limited, since some answer at once.
  func mayTell(now: Instant) -> Bool {
    told.removeAll { $0.at + Self.tellTime <= now }
    guard told.count < Self.ignoredLimit else { return false }
    guard !told.contains(where: { $0.routingID.elementsEqual(socket.peer) }) else { return false }
    told.append((Array(socket.peer), now))
    return true
  }

  /// Time in which the last messages of a lost connection arrive. Chosen here: the library hands them over at once.
  private static let leavingTime: Nanoseconds = 50_000_000
  /// Time between two answers to one client that is not known. Chosen here.
  static let tellTime: Nanoseconds = 1_000_000_000

  /// Ends the ROUTER.
  func close(poller: ReadyQueue, linger: Int32) {
    poller.remove(socket)
    try? socket.setLinger(milliseconds: linger)
    socket.close()
  }

  /// Whether all that it had to send has left, after `close`.
  func hasLeft() -> Bool {
    guard let monitor else { return true }
    while let event = try? monitor.next() {
      if event == .stopped { self.monitor = nil }
    }
    return self.monitor == nil
  }
}
