// The order of a member's messages across its restarts.

import Testing

@testable import GrapevineCore

final class RunOrderTests {
  private let world = World()
  private var recorder: MessageRecorder?
  private var files: (record: StoredMessages?, marks: [UInt8]?, log: [UInt8]) = (nil, nil, [])

  private var time: MachineTime {
    MachineTime(
      timeOfDay: 1_000_000 + world.now.nanoseconds / 1_000_000, uptime: world.now.nanoseconds / 1_000_000)
  }

  private func start(_ number: Int, hasData: Bool = false) throws -> Member {
    var configuration = World.tuples.keeping(8 << 20)
    configuration.membership?.name = "m\(number)"
    let member = try world.add(number, id: UInt64(100 + world.members.count), configuration: configuration)
    try world.subscribe("a", "b", by: member)
    if hasData { try openFiles(for: member) }
    world.join(member, number == 1 ? [] : [World.endpoint(1)])
    try #require(world.run(20_000) { member.node.lifecycle == .connected })
    return member
  }

  private func openFiles(for member: Member) throws {
    var opened = MessageRecorder(
      files.record, marks: files.marks, hadRun: false, run: 2 * member.id.value, boot: 1, at: time)
    opened.recall(into: &member.node, at: time, now: world.now)
    var log = exchange(&files.log, with: [])[...]
    _ = opened.restoreLog(into: &member.node, now: world.now) { bytes in
      guard log.count >= bytes.count else { return false }
      bytes.copyBytes(from: log.prefix(bytes.count))
      log = log.dropFirst(bytes.count)
      return true
    }
    opened.didJoin(at: time)
    let first = opened.takeFirstFiles()
    (files.marks, files.record, recorder) = (first.marks, first.record, opened)
  }

  private func restart(_ member: Member, isKill: Bool) throws -> Member {
    if isKill {
      files.record?.taken = member.node.takenMessages(without: [])
    } else {
      world.leave(member)
      try #require(world.run(90_000) { member.node.lifecycle == .disconnected })
      files.record = recorder?.last(&member.node, unhandled: Unhandled(), at: time, now: world.now)
      _ = recorder?.saveLog(of: member.node, now: world.now) { bytes in
        files.log += bytes
        return true
      }
    }
    world.crash(member)
    return try start(2, hasData: recorder != nil)
  }

  /// Ends a reader's cut so that two short messages of the last run arrive before the longer ones of earlier runs.
  private func heal(_ reader: Member, hearing sender: Member, _ order: MessageOrder) throws {
    world.isLost = { $0.destination == reader.endpoint && $0.bytes.count > 800 }
    try #require(world.run(60_000) { reader.node.neighbours.count == 2 })
    world.run(500)
    for slot in sender.node.links.up { sender.node.broadcasts.tree.graft(slot) }
    for topic in ["a", "b"] {
      try world.send(1, of: [20], from: sender, every: 100, topic: topic, order: order)
    }
    try #require(reader.node.heldBackCount + reader.deliveries.count > 1)
    world.isLost = { _ in false }
    world.run(20_000)
  }

  @Test(
    arguments: [MessageOrder.fifo, .causal], [(false, false), (false, true), (true, false), (true, true)])
  func `a new run follows the old one in every topic`(order: MessageOrder, way: (hasData: Bool, isKill: Bool))
    throws
  {
    let (_, old, reader) = (try start(1), try start(2, hasData: way.hasData), try start(3))
    world.run(10_000)
    world.isolate(reader)
    for topic in ["a", "b"] { try world.send(2, of: [900], from: old, every: 50, topic: topic, order: order) }
    try heal(reader, hearing: try restart(old, isKill: way.isKill), order)
    #expect(
      reader.deliveries.map(\.payload.count) == [900, 900, 900, 900, 20, 20] && reader.orderGaps.isEmpty)
  }

  @Test func `a new run is heard although the old one has answered a question that nobody has`() throws {
    let (reader, old, asker) = (try start(1), try start(2), try start(3))
    world.run(10_000)
    world.isLost = { $0.destination == reader.endpoint && $0.bytes.count > 500 }
    try world.send(1, of: [900], from: asker, every: 50, order: .causal)
    try world.send(1, of: [30], from: old, every: 50, order: .causal)
    world.crash(asker)
    try world.send(12, of: [20], from: try restart(old, isKill: true), every: 1_000, order: .fifo)
    #expect(reader.deliveries.count == 13 && reader.orderGaps.count == 1)
  }

  @Test func `a run without messages in between breaks no order`() throws {
    let (_, old, reader) = (try start(1), try start(2, hasData: true), try start(3))
    world.run(10_000)
    world.isolate(reader)
    try world.send(1, of: [900], from: old, every: 50, order: .fifo)
    try heal(reader, hearing: try restart(try restart(old, isKill: false), isKill: false), .fifo)
    #expect(reader.deliveries.map(\.payload.count) == [900, 20, 20])
  }

  @Test(arguments: [false, true], [20, 20_000])
  func `a new run does not wait for a message that died with the old one`(hasData: Bool, length: Int) throws {
    let (reader, old) = (try start(1), try start(2, hasData: hasData))
    world.run(10_000)
    world.isLost = { $0.source == old.endpoint && $0.bytes.count > 800 }
    try world.send(3, of: [30, 900, 40], from: old, every: 20, order: .fifo)
    let new = try restart(old, isKill: true)
    world.isLost = { _ in false }
    try world.send(1, of: [length], from: new, every: 500, order: .fifo)
    #expect(reader.deliveries.map(\.payload.count) == [30, length])
  }
}
