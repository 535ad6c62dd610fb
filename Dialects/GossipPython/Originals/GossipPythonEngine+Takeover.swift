// Replacing the host of an original.
//
// An original sends everything to the address that it read last (member.py: all members share one `Address`). So a
// single peer, its host, talks to it. The host reports to the other peers in each round. When the reports end, the peer
// with the lowest address continues from the last one.

import GrapevineCore
import GrapevineDialect

extension GossipPythonEngine {
  /// Silence after which a host that sends no reports counts as gone. Chosen here: ten rounds of Status.
  private static var hostTimeout: Nanoseconds { 10_000_000_000 }
  /// Rounds without a report after which the first peer takes over, and rounds until the next one does. Chosen here.
  private static var takeoverRounds: (first: UInt64, next: UInt64) { (3, 2) }
  /// Peers that take over one after the other; all later ones try at once. Chosen here.
  private static var successorLimit: Int { 4 }
  /// Originals in one report. Chosen here: 512 bytes at most.
  private static var reportLimit: Int { 4 }

  // MARK: The host

  /// Reports the originals of this host to all other peers.
  mutating func reportOriginals(now: Instant) {
    let entries = peers.indices.compactMap { report(of: $0, now: now) }
    for first in stride(from: 0, to: entries.count, by: Self.reportLimit) {
      let body = PythonMessage.memberList(Array(entries[first...].prefix(Self.reportLimit).joined())).body
      for peer in peers where peer.isReady && peer.kind == .sound {
        enqueue(.memberList, body, to: peer.endpoint, attempts: 1, now: now)
      }
    }
  }

  private func report(of index: Int, now: Instant) -> [PythonMember]? {
    let peer = peers[index]
    guard peer.kind == .original, peer.isReady, peer.isMarked, let record = record(of: peer) else {
      return nil
    }
    let pending = recent.positions(from: peer.relay.cursor, for: peer.endpoint).count
    let progress = PythonProgress(
      run: peer.uid?.run ?? 0, acknowledged: peer.tally.acknowledged,
      number: peer.relay.number.map { $0 + pending }, isActive: isActive(index, now: now))
    return progress.member.map { [record, $0] }
  }

  // MARK: The other peers

  /// Notes that another peer is the host of an original.
  mutating func noteHost(_ host: Endpoint, of original: Endpoint, _ progress: PythonProgress?, now: Instant) {
    if let progress { yield(original, to: host, progress, now: now) }
    guard place(of: original) == nil, hosts[original] != nil || hosts.count < configuration.memberLimit,
      hosts[original].map({ replaces($0, host, progress) }) ?? true
    else { return }
    hosts[original] = PythonHosted(host: host, progress: progress, reportedAt: now, position: recent.end)
  }

  /// Whether a report counts instead of the last one.
  private func replaces(_ known: PythonHosted, _ host: Endpoint, _ progress: PythonProgress?) -> Bool {
    guard let last = known.progress else { return true }
    guard let progress else { return false }
    return host == known.host || (progress.isActive && (progress.run >= last.run || !last.isActive))
  }

  /// Stops talking to an original that sends to another host.
  private mutating func yield(
    _ original: Endpoint, to host: Endpoint, _ progress: PythonProgress, now: Instant
  ) {
    guard progress.isActive, let index = place(of: original), peers[index].kind != .sound,
      let other = place(of: host), peers[other].isReady, peers[other].kind == .sound
    else { return }
    let isJoinedThrough = peers[index].kind == .original && !peers[index].isMarked
    if isJoinedThrough { return leave(original, to: other, now: now) }
    guard progress.run > peers[index].uid?.run ?? 0 || !isActive(index, now: now) else { return }
    outbound.removeAll(of: original)
    peers.remove(at: index)
  }

  /// Takes over the originals whose hosts have failed or were restarted.
  mutating func adoptOriginals(now: Instant) {
    for (original, hosted) in hosts.sorted(by: { $0.key.isBelow($1.key) }) where isMyTurn(hosted, now: now) {
      hosts[original] = nil
      guard let progress = hosted.progress else {
        hearOf(original, now: now)
        continue
      }
      // A running host stops reporting an original that has been silent for long.
      if progress.isActive || isSilent(hosted.host, for: takeoverDelay(rank: 0), now: now) {
        adopt(original, hosted, now: now)
      }
    }
  }

  private func isMyTurn(_ hosted: PythonHosted, now: Instant) -> Bool {
    let rank = peers.count {
      $0.isReady && $0.kind == .sound && $0.endpoint != hosted.host && $0.endpoint.isBelow(address)
    }
    guard hosted.progress != nil else {
      return rank == 0 && isSilent(hosted.host, for: Self.hostTimeout, now: now)
    }
    return now.since(hosted.reportedAt) >= takeoverDelay(rank: rank)
  }

  /// The time without a report after which a peer takes over, by the number of peers with lower addresses.
  func takeoverDelay(rank: Int) -> Nanoseconds {
    let rounds = Self.takeoverRounds.first + UInt64(min(rank, Self.successorLimit)) * Self.takeoverRounds.next
    return rounds * configuration.tickInterval.asNanoseconds
  }

  private func isSilent(_ peer: Endpoint, for time: Nanoseconds, now: Instant) -> Bool {
    place(of: peer).map { now.since(peers[$0].heardAt) >= time } ?? true
  }

  private mutating func adopt(_ original: Endpoint, _ hosted: PythonHosted, now: Instant) {
    guard let index = place(of: original, displacing: false, now: now) else { return }
    (peers[index].inherited, peers[index].isMarked, peers[index].helloAt) = (hosted.progress, true, now)
    peers[index].relay.cursor = hosted.position
  }

  /// Begins to count the datagrams of an original that has answered a first Hello: after those of the former host, if
  /// it is the same run.
  mutating func beginTally(of index: Int, run: Int, now: Instant) {
    guard let progress = peers[index].inherited, progress.run == run else {
      return peers[index].tally.begin()
    }
    peers[index].tally.inherit(progress.acknowledged, now: now)
    peers[index].relay.number = progress.number
  }

  // MARK: A restarted host

  /// Notes an unknown peer that sends as originals do: an original that still sends to an earlier run of this
  /// peer. It is greeted only if no other peer takes it over, since those know which messages it lacks.
  mutating func noteOrphan(_ source: Endpoint, now: Instant) {
    guard let index = place(of: source), peers[index].kind == .unknown, !peers[index].isOrphan else { return }
    peers[index].isOrphan = true
    guard peers[index].helloSequence == 0, !peers[index].isMarked else { return }
    peers[index].helloAt = now + configuration.introductionDelay.asNanoseconds
    // It lacks all messages of this run, unless it turns up so late that it may have been served meanwhile.
    if now.since(connectedAt) < takeoverDelay(rank: 0) { peers[index].relay.cursor = recent.start }
  }

  /// When an orphan may be greeted; nil when no other peer could take it over.
  func orphanDeadline(_ index: Int) -> Instant? {
    guard peers[index].isOrphan, peers[index].kind == .unknown, !peers[index].isMarked,
      peers.contains(where: { $0.isReady && $0.kind == .sound })
    else { return nil }
    return peers[index].metAt + takeoverDelay(rank: 2)
  }
}

extension PythonDatagram {
  /// Whether only an original sends such a datagram: one without a number, or a host's message that it sends back.
  var isOfOriginal: Bool {
    if case .data(let record, _) = message, PythonRelay.number(record) != nil { return true }
    return sequence == 0
  }
}
