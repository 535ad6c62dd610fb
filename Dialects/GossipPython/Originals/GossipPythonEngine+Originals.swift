// Finding the host of an original: the one peer that talks to it, and forwards its messages.

import GrapevineCore
import GrapevineDialect

extension GossipPythonEngine {
  /// Does what is due for originals, once a round.
  mutating func tendOriginals(now: Instant) {
    if !hosts.isEmpty { adoptOriginals(now: now) }
    if !rivals.isEmpty { leaveOriginals(now: now) }
    tellOfStrays(now: now)
    for index in peers.indices where peers[index].kind == .original && peers[index].isReady {
      greetAgain(index, now: now)
      guard rivals[peers[index].endpoint] == nil, !peers[index].isMarked,
        now.since(peers[index].metAt) >= Self.namingTime
      else { continue }
      (peers[index].isMarked, peers[index].helloAt) = (true, now)
    }
    reportOriginals(now: now)
  }

  /// Greets an original that has fallen silent: it has dropped all its members, or another peer has greeted it.
  private mutating func greetAgain(_ index: Int, now: Instant) {
    guard peers[index].vainHellos == 0,
      now.since(peers[index].spokeAt) >= 3 * configuration.tickInterval.asNanoseconds
    else { return }
    peers[index].helloAt = min(peers[index].helloAt, now)
  }

  // MARK: Peers that join through an original

  /// The time in which an original names its host, if it has one, to a peer that joins through it. Chosen here: two
  /// turns of its loop.
  private static var namingTime: Nanoseconds { 2_000_000_000 }

  /// How this peer introduces itself: its originals get its address in the digits that they pass on.
  func introduction(to index: Int) -> PythonMember {
    guard peers[index].isMarked else { return member }
    return PythonMark.member(multiaddress, for: peers[index].endpoint) ?? member
  }

  /// An original names its host: this peer has taken its messages away from that one, which has to be found.
  mutating func meet(_ host: Endpoint, of original: Endpoint, now: Instant) {
    guard let index = place(of: original), peers[index].kind == .original, peers[index].inherited == nil,
      !peers[index].isMarked || host.isBelow(address)
    else { return }
    rivals[original] = host
    guard place(of: host) == nil else { return }
    hearOf(host, now: now)
    if let place = place(of: host) { peers[place].helloAt = now }
  }

  /// Leaves originals to their hosts, once these are met. One that does not answer is forgotten.
  private mutating func leaveOriginals(now: Instant) {
    for (original, host) in rivals.sorted(by: { $0.key.isBelow($1.key) }) {
      guard let place = place(of: host) else {
        rivals[original] = nil
        continue
      }
      if peers[place].isReady, peers[place].kind == .sound { leave(original, to: place, now: now) }
    }
  }

  /// Leaves an original to its host: it sends to the address that it reads last.
  mutating func leave(_ original: Endpoint, to host: Int, now: Instant) {
    rivals[original] = nil
    guard let index = place(of: original), let address = PythonMultiaddress(peers[host].endpoint),
      let record = PythonMark.member(address, for: original) ?? record(of: peers[host])
    else { return }
    hosts[original] = PythonHosted(host: peers[host].endpoint)
    outbound.removeAll(of: original)
    enqueue(.memberList, PythonMessage.memberList([record]).body, to: original, attempts: 1, now: now)
    strays.begin(original, with: peers[index].arrivals)
    peers.remove(at: index)
  }

  /// Tells hosts how many datagrams of their originals came here.
  private mutating func tellOfStrays(now: Instant) {
    for (original, count) in strays.takeNews(hosts: hosts) {
      guard let host = hosts[original]?.host, let address = PythonMultiaddress(original) else { continue }
      let record = PythonMember(version: PythonMember.strayVersion, uid: .number(count), address: address)
      enqueue(
        .memberList, PythonMessage.memberList([record]).body, to: host, attempts: 1, now: now)
    }
  }

  /// Another peer says how many datagrams of an original of this host came there.
  mutating func countStrays(of original: Endpoint, _ count: PythonMember.Uid, at peer: Endpoint) {
    guard case .number(let count) = count, let index = place(of: original), peers[index].kind == .original,
      let other = place(of: peer), peers[other].isReady, peers[other].kind == .sound
    else { return }
    peers[index].tally.count(count, at: peer)
  }
}
