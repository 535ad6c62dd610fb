// The targets of the fuzzer, with the same random inputs in each run. Their preconditions are the checks.

import Foundation
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineFuzz

/// Random inputs of mixed lengths. Half are an earlier input with a few changes, so that a valid beginning is used again.
private struct Inputs {
  private var generator = Generator(seed: 1)
  private var last: [UInt8] = []

  mutating func next() -> [UInt8] {
    if last.isEmpty || Bool.random(using: &generator) {
      let longest = [8, 32, 200, 1_300][Int.random(in: 0..<4, using: &generator)]
      last = (0..<Int.random(in: 0...longest, using: &generator)).map { _ in byte() }
    } else {
      for _ in 0..<3 { last[Int.random(in: last.indices, using: &generator)] = byte() }
    }
    return last
  }

  /// Kinds and lengths in frames are mostly small numbers.
  private mutating func byte() -> UInt8 {
    let bits = generator.next()
    return UInt8(truncatingIfNeeded: bits >> 8) & [0x03, 0x1f, 0xff, 0xff][Int(bits & 3)]
  }
}

@Suite("Fuzz targets: seeded random input", .timeLimit(.minutes(10)))
struct SeededInputTests {
  @Test(arguments: FuzzRun.kinds.keys.sorted())
  func `a target keeps its preconditions`(name: String) async {
    await #expect(processExitsWith: .success) { [name = name as String] in
      var (run, inputs) = (try #require(FuzzRun(name)), Inputs())
      // Each input for Redis runs two servers and sorts their replies, which is slow without optimization.
      for _ in 0..<(name == "redis" ? 500 : 5_000) { inputs.next().withUnsafeBytes { run.take($0) } }
    }
  }

  @Test func `make fuzz runs every target`() throws {
    let text = try String(contentsOf: Repository.root.appending(path: "Make/tests.mk"), encoding: .utf8)
    let names = try #require(text.firstMatch(of: #/\nFUZZ_TARGETS := (.*)/#)).1.split(separator: " ")
    #expect(names.map(String.init).sorted() == FuzzRun.kinds.keys.sorted())
  }
}
