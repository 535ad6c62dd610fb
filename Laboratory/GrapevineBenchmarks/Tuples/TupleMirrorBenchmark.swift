// How fast a mirror of tuples is read.

import Grapevine
import GrapevineCore
import GrapevineTransport

enum TupleMirrorBenchmark {
  static func report(into report: inout Report) throws {
    report.title("A mirror of 1,000 tuples of 12 + 32 bytes, read outside the node's thread")
    let times: [Double] = try (0..<5).map { _ in
      try Fields.needed("read", in: Child.lastLine(System.executable, ["role-tuples-mirror"]))
    }
    report.add(Row("core.tuples.mirror.read", times, "ns/read", note: "each key in turn, by one thread"))
  }

  /// Reads a mirror and prints the nanoseconds per read.
  static func play() async throws {
    let node: GossipNode = try await GossipNode(.init(bind: "127.0.0.1:0"))
    try await node.join()
    let keys: [TupleKey] = (0..<1_000).map { TupleKey(TupleSample.key($0)) }
    try await node.tuples.publish(contentsOf: keys.map { (key: $0, value: TupleSample.value(0)) })
    let mirror: Tuples.Mirror = await node.tuples.mirror()
    let passes: Int = 2_000
    let start: Instant = MonotonicClock.now()
    for _ in 0..<passes {
      for key in keys where mirror[key] == nil { throw BenchmarkError("a key is missing from the mirror") }
    }
    System.print("read \(Double(MonotonicClock.now().since(start)) / Double(passes * keys.count))")
    await node.leave()
  }
}
