// The faults of originals, and a peer's treatment of each, so that an original goes on.

import DialectTestSupport
import GossipPython
import GrapevineCore
import GrapevineDialect
import Testing

@Suite("gossip_python: originals")
struct PythonOriginalTests {
  private let original = local(8_080)
  private let other = local(8_081)

  private func hello(_ port: Int, uid: String = "1795272028.547", sequence: Int = 0) -> String {
    let digits = String(sequence)
    let padding = String(repeating: "0", count: 4 - digits.count)
    return "0100\(padding)\(digits)0001\(uid)0023/ip4/127.0.0.1/udp/\(port)"
  }

  private func data(_ sequence: Int, _ id: String, _ text: String) -> [UInt8] {
    PythonDatagram(
      sequence: 0, .data(PythonRecord(sequence: sequence, id: Array(id.utf8)), Array(text.utf8))
    ).bytes
  }

  private func status(_ records: [PythonRecord], sequence: Int = 0) -> [UInt8] {
    PythonDatagram(sequence: sequence, .status(PythonClock(records: records))).bytes
  }

  /// A seed that an original has joined, and the datagrams to that.
  private func seed(
    _ configuration: GossipPythonConfiguration = .init()
  ) throws -> (Cluster, Host) {
    let cluster = Cluster()
    let host = try cluster.add(7_000, configuration)
    try host.engine.join([], now: cluster.now)
    cluster.acknowledge(for: original, other)
    cluster.inject(hello(8_080), from: original, to: host)
    return (cluster, host)
  }

  @Test("a recorded conversation: Hello, Welcome, Status, Ack, in the bytes that originals take")
  func conversation() throws {
    let (cluster, host) = try seed()
    #expect(host.engine.members == [original])
    #expect(
      cluster.strays.map { String(decoding: $0.bytes, as: UTF8.self) }
        == ["02000001" + "0000" + "30072536" + "0023/ip4/127.0.0.1/udp/7000"])
    cluster.strays = []
    cluster.inject("0600000000000000", from: original, to: host)
    // One Status, with a number that it is to send back, and the record without a name.
    #expect(
      cluster.strays.map { String(decoding: $0.bytes.prefix(4) + $0.bytes.dropFirst(8), as: UTF8.self) }
        == ["0600" + "00000001" + "00000000"])
  }

  @Test("a Hello is welcomed until something else comes from an original, then never again")
  func welcomes() throws {
    let (cluster, host) = try seed()
    cluster.inject(hello(8_080), from: original, to: host)
    #expect(try cluster.take(for: original).map(\.message.type) == [.welcome, .welcome])
    cluster.inject("0600000000000000", from: original, to: host)
    _ = try cluster.take(for: original)
    cluster.inject(hello(8_080), from: original, to: host)
    #expect(try cluster.take(for: original).isEmpty)
    // Another run at the same address has another uid.
    cluster.inject(hello(8_080, uid: "1795272099.001"), from: original, to: host)
    #expect(try cluster.take(for: original).map(\.message.type) == [.welcome])
  }

  @Test("an original gets nothing but a Welcome before it has shown that it is a member")
  func patience() throws {
    let (cluster, host) = try seed()
    _ = try cluster.take(for: original)
    try cluster.broadcast("early", from: host)
    cluster.run(for: .seconds(15))
    #expect(try cluster.take(for: original).isEmpty)
    cluster.inject(status([]), from: original, to: host)
    cluster.run(for: .milliseconds(10))
    let sent = try cluster.take(for: original).filter { $0.message.type != .acknowledgement }
    #expect(sent.map(\.message.type) == [.status, .data])
  }

  @Test("an original that keeps sending is greeted every 20 s, and its Welcome is no surprise")
  func greetings() throws {
    let (cluster, host) = try seed()
    cluster.inject(status([]), from: original, to: host)
    _ = try cluster.take(for: original)
    var hellos = 0
    for _ in 0..<100 {
      cluster.run(for: .seconds(1))
      cluster.inject(status([]), from: original, to: host)
      for datagram in try cluster.take(for: original) where datagram.message.type == .hello {
        hellos += 1
        let welcome = PythonMessage.welcome(
          echo: datagram.sequence,
          PythonMember(
            uid: .fraction(Array("1795272028.547".utf8)), address: try address("/ip4/127.0.0.1/udp/8080")))
        cluster.inject(PythonDatagram(sequence: 0, welcome).bytes, from: original, to: host)
      }
    }
    #expect((4...5).contains(hellos))
    #expect(host.engine.members == [original])
    #expect(host.engine.counters.droppedUnexpected == 0)
  }

  @Test("an original that falls silent gets one message and three Hellos, since it may be joining again")
  func silent() throws {
    let (cluster, host) = try seed()
    cluster.inject(status([]), from: original, to: host)
    _ = try cluster.take(for: original)
    for number in 0..<15 {
      try cluster.broadcast("\(number)", from: host)
      cluster.run(for: .seconds(1))
    }
    let sent = try cluster.take(for: original).map(\.message.type).filter { $0 != .acknowledgement }
    #expect(sent.count == 4 && sent.suffix(3) == [.hello, .hello, .hello])
  }

  @Test("acknowledgements to a peer that is no original carry the number in the header, for repeats too")
  func acknowledgements() throws {
    let (cluster, host) = try seed()
    for _ in 0..<3 { cluster.inject(status([], sequence: 11), from: other, to: host) }
    cluster.inject("030000120000", from: other, to: host)
    let answers = try cluster.take(for: other).filter { $0.message == .acknowledgement(0) }
    #expect(answers.map(\.sequence) == [11, 11, 11, 12])
  }

  /// An original with its faults: it numbers its datagrams without writing the numbers, and repeats those that are
  /// not acknowledged by them.
  @Test("an original gets acknowledgements by the numbers that it has, for as long as it runs")
  func numbers() throws {
    let (cluster, host) = try seed()
    var (number, pending) = (1, Set<Int>())
    // Its acknowledgements have numbers too.
    cluster.onSend = { [original] datagram in
      guard datagram.destination == original, datagram.text.hasPrefix("06") else { return }
      number += 1
      cluster.inject(
        Array("0400".utf8 + datagram.bytes[4..<8] + "0000".utf8), from: original, to: host)
    }
    func hear() throws {
      for datagram in try cluster.take(for: original) {
        if case .acknowledgement(let acknowledged) = datagram.message { pending.remove(acknowledged) }
      }
    }
    for second in 0..<3_000 {
      cluster.run(for: .seconds(1))
      for bytes in [status([PythonRecord(sequence: 0, id: [])]), data(0, "", "message \(second)")] {
        number += 1
        pending.insert(number)
        cluster.inject(bytes, from: original, to: host)
      }
      try hear()
      guard pending.count > 6 else { continue }
      Issue.record("\(pending.count) are not acknowledged after \(second) s")
      return
    }
    #expect(host.texts.count == 3_000)
  }

  @Test(
    "an acknowledgement ends the repeats, in the original's form and in the one with a field",
    arguments: 0..<3)
  func acknowledged(form: Int) throws {
    let (cluster, host) = try seed()
    try cluster.broadcast("first", from: host)
    cluster.inject(status([]), from: original, to: host)
    let sent = try #require(try cluster.take(for: original).first { $0.message.type == .data })
    if form == 0 { cluster.inject(ack(sent.sequence, 0), from: original, to: host) }
    if form == 1 { cluster.inject(ack(0, sent.sequence), from: original, to: host) }
    cluster.run(for: .seconds(1))
    cluster.inject(status([]), from: original, to: host)
    #expect(try cluster.take(for: original).filter { $0.message.type == .data }.count == (form == 2 ? 1 : 0))
    #expect(host.engine.unconfirmed == (form == 2 ? 1 : 0))
  }

  private func ack(_ header: Int, _ field: Int) -> [UInt8] {
    PythonDatagram(sequence: header, .acknowledgement(field)).bytes
  }

  @Test("a Status that is ahead is answered with one Status a second, and an equal one with none")
  func requests() throws {
    let (cluster, host) = try seed()
    _ = try cluster.take(for: original)
    cluster.inject(status([]), from: original, to: host)
    _ = try cluster.take(for: original)
    let id = Array("/ip4/127.0.0.1/udp/9/uid/1234".utf8)
    for _ in 0..<10 { cluster.inject(status([PythonRecord(sequence: 3, id: id)]), from: original, to: host) }
    #expect(try cluster.take(for: original).filter { $0.message.type == .status }.count == 1)
    for number in 1...3 {
      cluster.inject(data(number, String(decoding: id, as: UTF8.self), "\(number)"), from: original, to: host)
    }
    cluster.run(for: .milliseconds(900))
    _ = try cluster.take(for: original)
    for _ in 0..<10 { cluster.inject(status([PythonRecord(sequence: 3, id: id)]), from: original, to: host) }
    #expect(try cluster.take(for: original).allSatisfy { $0.message.type != .status })
    #expect(host.texts == ["1", "2", "3"])
  }

  @Test("messages without a number are known by their text, and reach all peers once")
  func anonymous() throws {
    let cluster = Cluster()
    for index in 0..<4 {
      let host = try cluster.add(7_000 + index)
      try host.engine.join(index == 0 ? [] : [local(7_000)], now: cluster.now)
    }
    cluster.run(for: .seconds(5))
    for round in 0..<20 {
      // An original repeats its last message with each Status, here for longer than a text is remembered.
      for host in cluster.hosts.prefix(3) { cluster.inject(data(0, "", "text"), from: original, to: host) }
      if round == 10 { cluster.inject(data(0, "", "text"), from: other, to: cluster[0]) }
      cluster.run(for: .seconds(5))
    }
    for host in cluster.hosts {
      #expect(host.texts == ["text", "text"])
      #expect(host.deliveries.map(\.origin) == [original, other].compactMap { PythonMultiaddress($0)?.text })
      #expect(host.deliveries.allSatisfy { $0.sequence == 0 })
    }
  }

  @Test("nobody sends in our name")
  func forged() throws {
    let (cluster, host) = try seed()
    try cluster.broadcast("mine", from: host)
    let name = String(decoding: host.engine.memberID, as: UTF8.self)
    cluster.inject(data(1, name, "mine"), from: original, to: host)
    cluster.inject(data(2, name, "not mine"), from: original, to: host)
    #expect(host.texts.isEmpty)
    #expect(host.engine.counters.duplicates == 1)
    #expect(host.engine.counters.droppedUnexpected == 1)
  }

  @Test("no list of other members goes to an original, unless it is wanted", arguments: [false, true])
  func lists(areWanted: Bool) throws {
    var configuration = GossipPythonConfiguration()
    configuration.listsForOriginals = areWanted
    let (cluster, host) = try seed(configuration)
    cluster.inject(status([]), from: original, to: host)
    _ = try cluster.take(for: original)
    cluster.inject("01000007000143210023/ip4/127.0.0.1/udp/8081", from: other, to: host)
    cluster.inject(status([]), from: other, to: host)
    #expect(try cluster.take(for: original).map(\.message.type) == (areWanted ? [.memberList] : []))
    let list = try cluster.take(for: other).compactMap { datagram -> [PythonMember]? in
      guard case .memberList(let members) = datagram.message else { return nil }
      return members
    }
    // Four digits stand for the uid of an original: eight would break the list.
    #expect(
      list == [
        [PythonMember(version: 2, uid: .number(2_028), address: try address("/ip4/127.0.0.1/udp/8080"))]
      ])
  }

  @Test("whom a list names is greeted later, and given up when it does not answer")
  func introductions() throws {
    let (cluster, host) = try seed()
    cluster.inject(status([]), from: original, to: host)
    cluster.inject("030000000001000143220023/ip4/127.0.0.1/udp/8081", from: original, to: host)
    cluster.inject("030000000001000143220023/ip4/127.0.0.1/udp/7000", from: original, to: host)
    cluster.run(for: .seconds(1))
    #expect(try cluster.take(for: other).isEmpty)
    for _ in 0..<40 {
      cluster.run(for: .seconds(1))
      cluster.inject(status([]), from: original, to: host)
    }
    #expect(try cluster.take(for: other).count == 3)
    #expect(host.engine.members == [original])
    #expect(host.engine.counters.membersLost == 0)
  }

  @Test("an originator is greeted at the address in its name, so that peers meet behind an original")
  func originators() throws {
    let (cluster, host) = try seed()
    cluster.inject(data(1, "/ip4/127.0.0.1/udp/8081/uid/4321", "x"), from: original, to: host)
    cluster.inject(data(1, "/ip4/127.0.0.1/udp/8082/uid/1795272028.547", "y"), from: original, to: host)
    cluster.inject(data(1, "/ip4/nowhere/udp/8083/uid/4321", "z"), from: original, to: host)
    cluster.run(for: .seconds(3))
    #expect(try cluster.take(for: other).first?.message.type == .hello)
    #expect(try cluster.take(for: local(8_082)).isEmpty)
    #expect(host.texts == ["x", "y", "z"])
  }
}
