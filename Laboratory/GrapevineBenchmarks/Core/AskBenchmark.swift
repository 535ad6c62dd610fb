// A question with a `Codable` value and its answer, and a confirmed message, between two idle processes.

import Grapevine
import GrapevinePlatform

enum AskBenchmark {
  private typealias Place = ActorRoles.Place

  private struct Request: GossipMessage { var number: Int, text: String }
  private struct Reply: GossipMessage { var number: Int }

  private static let rounds = 5_000

  static func report(into report: inout Report) throws {
    report.title("One member asks or sends to another, two idle processes; the C ping-pong runs in between")
    let cases = ["ask", "send"].flatMap { call in Place.allCases.map { (call: call, place: $0) } }
    var (times, floors) = (cases.map { _ in [Double]() }, [Double]())
    for _ in 0..<5 {
      for (index, one) in cases.enumerated() { times[index].append(try measure(one.call, one.place)) }
      let line = try System.floor("pingpong", ["--size", "64", "--rounds", "\(rounds)", "--wait", "epoll"])
      floors.append(try Fields.needed("medianNanoseconds", in: line))
    }
    report.add(Row("core.direct.floor", floors, "ns", note: "C ping-pong over epoll"))
    for (one, times) in zip(cases, times) {
      let (name, note) = ("core.direct.\(one.call).\(one.place)", ActorBenchmark.note(one.place))
      report.add(Row(name, times, "ns", note: note))
      report.add(
        .ratio(name + "OfFloor", times, floors, reach: one.call == "ask" ? .atMost(2) : .none, note: note))
    }
  }

  private static func measure(_ call: String, _ place: Place) throws -> Double {
    let (callee, address) = try Child.listening(["role-direct-callee", place.rawValue])
    defer { callee.end(SIGKILL) }
    let line = try Child.lastLine(System.executable, ["role-direct-caller", place.rawValue, call, address])
    return try Fields.needed("median", in: line)
  }

  /// Plays a role; returns false when the words name none.
  static func play(_ role: String, _ words: [String]) async throws -> Bool {
    guard let place = words.first.flatMap(Place.init) else { return false }
    let node = try await GossipNode(.init(bind: "127.0.0.1:0"))
    return try await withTaskExecutorPreference(place == .node ? node.executor : nil) {
      switch (role, words.count) {
      case ("role-direct-callee", 1): try await serve(on: node)
      case ("role-direct-caller", 3): try await call(from: node, asks: words[1] == "ask", joining: words[2])
      default: return false
      }
      return true
    }
  }

  private static func serve(on node: GossipNode) async throws {
    try await node.join()
    System.print("listening \(node.localEndpoint.text)")
    try await withThrowingDiscardingTaskGroup { group in
      group.addTask { for await _ in node.directMessages(of: Request.self) {} }
      for await question in node.questions(of: Request.self) {
        try await question.answer(Reply(number: question.value.number))
      }
    }
  }

  /// Prints the median time of a call in nanoseconds, after a fifth as many calls to warm up.
  private static func call(from node: GossipNode, asks: Bool, joining address: String) async throws {
    try await node.join([address])
    guard let callee = await node.members.member(named: address) else { throw BenchmarkError("no callee") }
    var times: [UInt64] = []
    for round in -rounds / 5..<rounds {
      let request = Request(number: round, text: "what is the square of this number?")
      let start = MonotonicClock.now()
      if asks {
        try await ask(request, of: callee.id, from: node)
      } else {
        try await node.send(request, to: callee.id)
      }
      if round >= 0 { times.append(MonotonicClock.now().since(start)) }
    }
    System.print("median \(times.sorted()[rounds / 2])")
    await node.leave()
  }

  private static func ask(_ request: Request, of member: StableID, from node: GossipNode) async throws {
    var reply: Reply?
    for await answer in try await node.ask(request, of: .member(member)) {
      reply = try answer.decode(Reply.self)
    }
    guard reply?.number == request.number else { throw BenchmarkError("an answer is missing or wrong") }
  }
}
