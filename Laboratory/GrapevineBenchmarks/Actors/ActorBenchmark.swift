// Calls of distributed actors between two processes, beside plain C programs.

import GrapevinePlatform

enum ActorBenchmark {
  static let largeBytes = 16 << 20
  static let largeRounds = 30
  private typealias Place = ActorRoles.Place

  static func roundTrip(into report: inout Report) throws {
    report.title("One call with 64 bytes and its reply, two idle processes; the C ping-pong runs in between")
    let (times, floors) = try measure("roundTrip") {
      try floor("pingpong", ["--size", "64", "--rounds", "5000", "--wait", "epoll"])
    }
    report.add(Row("actors.roundTrip.floor", floors, "ns", note: "C ping-pong over epoll"))
    for (place, times) in times {
      report.add(Row("actors.roundTrip.\(place)", times, "ns", note: note(place)))
      report.add(
        .ratio("actors.roundTrip.\(place)OfFloor", times, floors, reach: .atMost(2.5), note: note(place)))
    }
  }

  static func rate(into report: inout Report) throws {
    report.title("64 tasks call one actor in another process, with 64 bytes")
    for (place, rates) in try measure("rate", beside: { 0 }).own {
      report.add(Row("actors.rate.\(place)", rates, "calls/s", reach: .atLeast(150_000), note: note(place)))
    }
  }

  static func large(into report: inout Report) throws {
    report.title("One call with a [UInt8] of 16 MiB; the same bytes over TCP in C run in between")
    let (times, floors) = try measure("large", places: [.pool]) {
      try floor("stream", ["--bytes", "\(largeBytes)", "--rounds", "\(largeRounds)"])
    }
    let own = times.flatMap(\.values)
    report.add(Row("actors.large.call", own.map { $0 / 1e6 }, "ms", note: "until the reply"))
    report.add(Row("actors.large.stream", floors.map { $0 / 1e6 }, "ms", note: "until one byte answers"))
    report.add(
      .ratio("actors.large.ofStream", floors, own, reach: .atLeast(0.6), note: "rate, of that of TCP"))
  }

  static func failure(into report: inout Report) throws {
    report.title("A call to a process that is killed meanwhile")
    let (callee, address) = try Child.listening(["role-actors-callee", "pool"])
    let caller = try Child(System.executable, ["role-actors-caller", "failure", "pool", address])
    let (detection, delay) = (try number("detection ", of: caller), try number("value ", of: caller))
    callee.wait()
    report.add(
      Row("actors.failure.detection", [detection / 1e9], "s", note: "until the member counts as failed"))
    report.add(
      Row(
        "actors.failure.delay", [delay / 1e6], "ms", reach: .atMost(50), note: "then, until the call throws"))
  }

  /// Searches a program without actors for the actor system and Swift's runtime for it, which would start its tasks.
  static func unused(into report: inout Report) throws {
    report.title("A program that does not use actors: Examples/Hello")
    guard let program = System.contents(of: System.executableFolder + "Hello") else {
      throw BenchmarkError("Hello is missing beside this program: build it with `make examples`")
    }
    let names = ["GossipActorSystem", "CallRouter", "libswiftDistributed", "ExecuteDistributedTargetError"]
    let found = names.count { contains(Array(program.utf8), Array($0.utf8)) }
    report.add(Row("actors.unused.linked", [Double(found)], "parts", reach: .atMost(0), note: "of \(names)"))
  }

  private static func contains(_ bytes: [UInt8], _ name: [UInt8]) -> Bool {
    bytes.indices.contains { bytes[$0] == name[0] && bytes[$0...].starts(with: name) }
  }

  static func note(_ place: ActorRoles.Place) -> String {
    place == .pool ? "the default: tasks in Swift's pool" : "tasks on GossipNode.executor"
  }

  /// Runs a caller in each place and something else in turn, five times.
  private static func measure(
    _ what: String, places: [Place] = Place.allCases, beside other: () throws -> Double
  )
    throws -> (own: [(place: Place, values: [Double])], others: [Double])
  {
    var (own, others) = (places.map { (place: $0, values: [Double]()) }, [Double]())
    for _ in 0..<5 {
      for index in own.indices { own[index].values.append(try run(what, own[index].place)) }
      others.append(try other())
    }
    return (own, others)
  }

  private static func run(_ what: String, _ place: Place) throws -> Double {
    let (callee, address) = try Child.listening(["role-actors-callee", place.rawValue])
    defer { callee.end(SIGKILL) }
    return try number(
      "value ", of: Child(System.executable, ["role-actors-caller", what, place.rawValue, address]))
  }

  private static func number(_ prefix: String, of child: Child) throws -> Double {
    try Fields.needed("number", in: "number " + child.answer(prefix))
  }

  private static func floor(_ program: String, _ arguments: [String]) throws -> Double {
    try Fields.needed("medianNanoseconds", in: System.floor(program, arguments))
  }
}
