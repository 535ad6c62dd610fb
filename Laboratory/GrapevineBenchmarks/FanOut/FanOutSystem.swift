// The systems that a fan-out is measured with, and one run of each.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

enum FanOutSystem: String {
  case grapevine, zeromq, nats, redis, cyclone, zenoh

  /// Whether its program was built; only Zenoh's may be missing.
  var isInstalled: Bool { self != .zenoh || (try? System.path(of: "out/floor/fanout-zenoh")) != nil }

  /// The cost of one run.
  struct Outcome {
    var deliveriesPerSecond: Double
    /// Processor time of all processes, the broker included.
    var cpuSeconds: Double
    /// The share of the machine's processors that was unused.
    var idleShare: Double
    /// The median of the receivers' median delays, or the asker's; 0 in a flood.
    var delayMicroseconds: Double
  }

  /// Runs a fan-out from the first send to the last delivery.
  ///
  /// - Throws: When a process lacks a message or has one twice.
  func run(_ shape: FanOut) throws -> Outcome {
    let port = try StreamTransport(bind: "127.0.0.1:0").localEndpoint.port
    let broker = try startBroker(port: port)
    let processes = try (0...shape.receivers).map { try start(shape.words(for: $0), shape, port: port) }
    try connect(processes, senders: shape.senders)
    let all = processes + [broker].compactMap(\.self)
    let (before, begin) = (Self.cpuSeconds(of: all), MonotonicClock.now().nanoseconds)
    for process in processes { try process.say("go") }
    let ends: [(time: Double, delay: Double)] = try processes.map(end)
    let delays: [Double] = (shape.pace == .ask ? ends.prefix(1) : ends.dropFirst()).map(\.delay)
    let seconds = (ends.map(\.time).max() ?? .nan) / 1e9 - Double(begin) / 1e9
    let cpu = Self.cpuSeconds(of: all) - before
    if self == .grapevine, getenv("GRAPEVINE_COUNTERS") != nil { try processes.forEach(printCounters) }
    return Outcome(
      deliveriesPerSecond: Double(shape.deliveries) / seconds, cpuSeconds: cpu,
      idleShare: max(0, 1 - cpu / seconds / Double(sysconf(Int32(_SC_NPROCESSORS_ONLN)))),
      delayMicroseconds: Row("", delays, "").value / 1e3)
  }

  private func start(_ words: [String], _ shape: FanOut, port: UInt16) throws -> Child {
    guard self != .grapevine else {
      return try Child(
        System.executable,
        ["role-fanout"] + words + [shape.usesLongFrames ? "long" : "short", shape.style.rawValue])
    }
    return try Child(System.path(of: "out/floor/fanout-\(rawValue)"), words + ["\(port)"])
  }

  /// Starts the broker on loopback, without a log and without a limit at which it drops subscribers; nil for none.
  private func startBroker(port: UInt16) throws -> Child? {
    switch self {
    case .grapevine, .zeromq, .cyclone, .zenoh: return nil
    case .nats:
      let path = try System.path(of: ".build/brokers/usr/sbin/nats-server")
      return try Child(path, ["-a", "127.0.0.1", "-p", "\(port)", "-l", "/dev/null"])
    case .redis: return try Self.startRedis(port: port)
    }
  }

  static func startRedis(port: UInt16, _ more: [String] = []) throws -> Child {
    let root = try System.path(of: ".build/brokers/usr")
    let script = #"LD_LIBRARY_PATH=$(echo "$0"/lib/*-linux-*) exec "$0/bin/redis-server" "$@""#
    let options = ["--bind", "127.0.0.1", "--port", "\(port)", "--save", "", "--logfile", "/dev/null"]
    return try Child(
      "/bin/sh", ["-c", script, root] + options + ["--client-output-buffer-limit", "pubsub 0 0 0"] + more)
  }

  /// Gives every process the senders' addresses, and waits a second for subscriptions and links.
  private func connect(_ processes: [Child], senders: Int) throws {
    let addresses = try processes.map { try $0.answer("listening ", seconds: 30) }.prefix(senders)
    for process in processes { try process.say(addresses.joined(separator: " ")) }
    for process in processes { _ = try process.answer("ready", seconds: 30) }
    System.sleep(nanoseconds: 1_000_000_000)
  }

  /// The time at which a process had all messages, and their median delay.
  private func end(_ process: Child) throws -> (time: Double, delay: Double) {
    let line = "done " + (try process.answer("done ", seconds: 120))
    guard Fields.number("intact", in: line) == 1 else {
      throw BenchmarkError("\(self) delivered other messages")
    }
    return (try Fields.needed("done", in: line), try Fields.needed("median", in: line))
  }

  private func printCounters(_ process: Child) throws {
    try process.say("counters")
    System.complain(try process.answer("counters "))
  }

  static func cpuSeconds(of processes: [Child]) -> Double {
    processes.reduce(0) { sum, child in
      var (clock, time) = (clockid_t(), timespec())
      guard clock_getcpuclockid(child.process, &clock) == 0, clock_gettime(clock, &time) == 0 else {
        return .nan
      }
      return sum + Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
  }
}
