import Grapevine
import GrapevineTransport
import TestSupport
import Testing

@Suite("A cancelled reader consumes nothing more", .timeLimit(.minutes(5)))
struct CancelledReaderTests {
  struct Job: GossipMessage, Equatable { var number: Int }

  private static let count = 300

  /// Reads the elements with three readers in turn. The first is cancelled while it handles an element. Another task cancels
  /// the second, at any point.
  ///
  /// - Returns: The elements that all handled, and the number that the first one got after it was cancelled.
  private func replace<Elements: AsyncSequence & Sendable>(
    _ elements: @escaping @Sendable () -> Elements, isLast: @escaping @Sendable (Int) -> Bool,
    number: @escaping @Sendable (Elements.Element) -> Int?
  ) async throws -> (handled: [Int], late: Int) where Elements.Element: Sendable {
    var (handled, late) = try await Task.detached {
      var (handled, late): ([Int], Int) = ([], 0)
      for try await element in elements() {
        if Task.isCancelled { late += 1 }
        if let number = number(element) { handled.append(number) }
        if handled.count == 20 { withUnsafeCurrentTask { $0?.cancel() } }
      }
      return (handled, late)
    }.value
    let (progress, told) = AsyncStream.makeStream(of: Int.self)
    let second = Task.detached {
      defer { told.finish() }
      var handled: [Int] = []
      for try await element in elements() {
        if let number = number(element) { handled.append(number) }
        told.yield(handled.count)
        // It leaves elements for the third, however late it is cancelled.
        try? await Task.sleep(for: handled.count < 100 ? .microseconds(100) : .seconds(300))
      }
      return handled
    }
    for await count in progress where count >= 20 { break }
    second.cancel()
    handled += try await second.value
    for try await element in elements() {
      guard let number = number(element) else { continue }
      handled.append(number)
      if isLast(handled.count) { break }
    }
    return (handled, late)
  }

  @Test("the next reader of messages gets all that the cancelled one has not handled")
  func messages() async throws {
    let (founder, member) = try await TestCluster.pair()
    for number in 0..<Self.count { try await member.broadcast([UInt8](String(number).utf8), order: .fifo) }
    let (handled, late) = try await replace(
      { founder.messages }, isLast: { $0 == Self.count }, number: { Int($0.payload.text) })
    #expect(handled == Array(0..<Self.count) && late == 0)
  }

  @Test("the next reader of a type gets all that the cancelled one has not handled")
  func typed() async throws {
    let (founder, member) = try await TestCluster.pair()
    for number in 0..<Self.count { try await member.broadcast(Job(number: number), order: .fifo) }
    let (handled, late) = try await replace(
      { founder.messages(of: Job.self) }, isLast: { $0 == Self.count }, number: { $0.value.number })
    #expect(handled == Array(0..<Self.count) && late == 0)
  }

  @Test("the next reader of a topic gets all that the cancelled one has not handled")
  func topic() async throws {
    let (founder, member) = try await TestCluster.pair()
    try await founder.subscribe("jobs")
    for number in 0..<Self.count { try await member.broadcast("\(number)", topic: "jobs", order: .fifo) }
    let (handled, late) = try await replace(
      { founder.messages(topic: "jobs") }, isLast: { $0 == Self.count },
      number: { Int(String(decoding: $0.payload, as: UTF8.self)) })
    #expect(handled == Array(0..<Self.count) && late == 0)
  }

  @Test("the next reader of direct messages gets all that the cancelled one has not handled")
  func direct() async throws {
    let (founder, member) = try await TestCluster.pair()
    let id = try #require(await founder.members.own?.id)
    for number in 0..<Self.count { try await member.send("\(number)", to: id) }
    let (handled, late) = try await replace(
      { founder.directMessages }, isLast: { $0 == Self.count }, number: { Int($0.text) })
    #expect(handled == Array(0..<Self.count) && late == 0)
  }

  @Test("the next reader of questions gets all that the cancelled one has not handled")
  func questions() async throws {
    let (founder, member) = try await TestCluster.pair()
    // Fewer than `direct.openCalls`: further ones would wait until these expire.
    let count = 200
    let asked = (0..<count).map { number in
      Task { try await member.ask("\(number)", within: .seconds(60)) }
    }
    let (handled, late) = try await replace(
      { founder.questions }, isLast: { $0 == count }, number: { Int($0.text) })
    #expect(handled.sorted() == Array(0..<count) && late == 0)
    for question in asked { _ = try await question.value }
  }

  @Test("the next reader of a watch gets all changes that the cancelled one has not handled")
  func watch() async throws {
    let (founder, _) = try await TestCluster.pair()
    let news = await founder.tuples.watch(.prefix("job/"))
    for number in 0..<Self.count { try await founder.tuples.publish(TupleKey("job/\(number)"), "\(number)") }
    let (handled, late) = try await replace(
      { news }, isLast: { $0 == Self.count },
      number: { one in
        guard case .changed(let change) = one else { return nil }
        return Int(String(decoding: change.tuple.value, as: UTF8.self))
      })
    #expect(handled == Array(0..<Self.count) && late == 0)
  }

  @Test("messages of a type without a reader are kept for its next reader")
  func between() async throws {
    let (founder, member) = try await TestCluster.pair()
    var first: TypedMessages<Job>.Iterator? = founder.messages(of: Job.self).makeAsyncIterator()
    try await member.broadcast(Job(number: 1))
    #expect(await first?.next()?.value.number == 1)
    first = nil
    try await member.broadcast(Job(number: 2), order: .fifo)
    try await member.broadcast("plain", order: .fifo)
    #expect(await eventually { await founder.statistics.core.deliveries >= 3 })
    var second = founder.messages(of: Job.self).makeAsyncIterator()
    #expect(await second.next()?.value.number == 2)
    var others = founder.messages.makeAsyncIterator()
    #expect(await others.next()?.payload.text == "plain")
  }
}
