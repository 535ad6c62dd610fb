// An original as its peers notice it, written from what it does on the wire.

import DialectTestSupport
import GossipPython
import GrapevineCore

/// An original that has joined a peer of ours.
///
/// It sends everything for members to the address that it read last. It numbers its datagrams without writing the
/// numbers, repeats unacknowledged ones every 10 s, and drops a member after three attempts. Its clock evicts the oldest
/// name beyond 512 bytes, and the next use of an evicted name ends it.
final class ScriptedOriginal {
  private struct Envelope {
    let number: Int
    let bytes: [UInt8]
    /// Nil for whichever address it read last.
    let recipient: Endpoint?
    var attemptsLeft: Int
    var nextAt = Instant()
  }

  let endpoint: Endpoint
  private let network: Cluster
  private let record: PythonMember
  /// The address that it read last.
  private(set) var current: Endpoint
  private var members: [PythonMember] = []
  private var queue: [Envelope] = []
  private var count = 0
  /// The newest record first, each with the name that it was entered under.
  private var entries: [(name: [UInt8], record: PythonRecord)] = []
  private var knownNames: Set<[UInt8]> = []
  var clock: [PythonRecord] { entries.map(\.record) }
  /// Whether the use of an evicted name has ended it.
  private(set) var hasEnded = false
  private var log: [(record: PythonRecord, text: [UInt8])] = []
  private var nextStatus = Instant()
  private(set) var texts: [String] = []
  /// Datagrams that were sent more than once.
  private(set) var repeats = 0

  init(_ port: Int, joining host: Host, on network: Cluster, uid: String = "1795272028.547") throws {
    (endpoint, self.network, current) = (local(port), network, host.endpoint)
    record = PythonMember(
      uid: .fraction(Array(uid.utf8)), address: try address("/ip4/127.0.0.1/udp/\(port)"))
    network.onSend = { [weak self, earlier = network.onSend] datagram in
      earlier(datagram)
      if let self, datagram.destination == endpoint { take(datagram) }
    }
    post(.hello(record), to: host.endpoint)
    send()
  }

  /// Spreads a text.
  func say(_ text: String) {
    let record = PythonRecord(sequence: 0, id: [])
    enter(record, as: Array("/ip4/127.0.0.1/udp/\(endpoint.port)/uid/1795272028.547".utf8))
    log.removeAll { $0.record == record }
    log.append((record, Array(text.utf8)))
    post(.data(record, Array(text.utf8)))
  }

  /// Moves the record of a name to the front of the clock. An existing record keeps the name that it shows.
  func enter(_ record: PythonRecord, as name: [UInt8]) {
    var record = record
    if let place = entries.firstIndex(where: { $0.name == name }) {
      record.id = entries.remove(at: place).record.id
    } else if !knownNames.insert(name).inserted {
      hasEnded = true
    } else if clock.reduce(0, { $0 + 28 + $1.id.count }) >= 512 {
      entries.removeLast()
    }
    entries.insert((name, record), at: 0)
  }

  /// One turn of its loop.
  func turn() {
    if network.now >= nextStatus {
      post(.status(PythonClock(records: clock)))
      nextStatus = network.now + 1_000_000_000
    }
    send()
  }

  private func take(_ datagram: DialectDatagram) {
    guard let message = try? read(datagram.bytes) else { return }
    let source = datagram.source
    switch message.message {
    case .hello(let member):
      learn(member)
      post(.welcome(echo: message.sequence, record), to: source, attempts: 1)
      if members.count > 1 { post(.memberList(members.dropLast().map(located)), to: source) }
      for _ in members { post(.memberList([member])) }
      add(member)
    case .welcome(_, let member):
      learn(member)
      add(member)
      queue.removeAll { $0.number == message.sequence }
    case .memberList(let list):
      list.forEach(learn)
      list.forEach(add)
      acknowledge(message, source)
    case .acknowledgement(let number): queue.removeAll { $0.number == number }
    case .data(let record, let text):
      acknowledge(message, source)
      take(record, text)
    case .status(let theirs):
      acknowledge(message, source)
      compare(theirs, source)
    }
    send()
  }

  private func learn(_ member: PythonMember) {
    if let endpoint = member.address.endpoint { current = endpoint }
  }

  /// All members have the address that it read last.
  private func located(_ member: PythonMember) -> PythonMember {
    var member = member
    if let address = PythonMultiaddress(current) { member.address = address }
    return member
  }

  private func add(_ member: PythonMember) {
    let isKnown = members.contains { $0.uid == member.uid && $0.version == member.version }
    if !isKnown { members.append(member) }
  }

  private func take(_ record: PythonRecord, _ text: [UInt8]) {
    let place = clock.firstIndex { $0.id == record.id }
    guard place.map({ clock[$0].sequence < record.sequence }) ?? true else { return }
    if let place { entries[place].record = record } else { enter(record, as: record.id) }
    log.removeAll { $0.record.id == record.id }
    log.append((record, text))
    texts.append(String(decoding: text, as: UTF8.self))
    post(.data(record, text))
  }

  private func compare(_ theirs: PythonClock, _ source: Endpoint) {
    for (record, text) in log {
      let known = theirs.records.first { $0.id == record.id }
      if known.map({ $0.sequence < record.sequence }) ?? true { post(.data(record, text), to: source) }
    }
    let isAhead = clock.contains { own in !theirs.records.contains { $0.id == own.id } }
    // Clocks that are equal are answered as well.
    if !isAhead { post(.status(PythonClock(records: clock)), to: source) }
  }

  private func acknowledge(_ message: PythonDatagram, _ source: Endpoint) {
    count += 1
    let bytes = PythonDatagram(sequence: message.sequence, .acknowledgement(0)).bytes
    queue.append(Envelope(number: count, bytes: bytes, recipient: source, attemptsLeft: 1))
  }

  /// Queues a message: for one address, or for up to three members, which all have the address that it read last.
  private func post(_ message: PythonMessage, to recipient: Endpoint? = nil, attempts: Int = 3) {
    for _ in 0..<(recipient == nil ? min(3, members.count) : 1) {
      count += 1
      let bytes = PythonDatagram(sequence: 0, message).bytes
      queue.append(Envelope(number: count, bytes: bytes, recipient: recipient, attemptsLeft: attempts))
    }
  }

  private func send() {
    var kept: [Envelope] = []
    let due = queue
    queue = []
    for var envelope in due {
      guard envelope.nextAt <= network.now else {
        kept.append(envelope)
        continue
      }
      guard envelope.attemptsLeft > 0 else {
        if !members.isEmpty { members.removeFirst() }
        continue
      }
      if envelope.nextAt != Instant() { repeats += 1 }
      network.send(envelope.bytes, from: endpoint, to: envelope.recipient ?? current)
      envelope.attemptsLeft -= 1
      // The last attempt is not waited for.
      envelope.nextAt = network.now + (envelope.attemptsLeft > 0 ? 10_000_000_000 : 0)
      // Acknowledgements and Welcomes are not waited for.
      if !envelope.bytes.starts(with: Array("04".utf8)), !envelope.bytes.starts(with: Array("02".utf8)) {
        kept.append(envelope)
      }
    }
    queue = kept + queue
  }
}
