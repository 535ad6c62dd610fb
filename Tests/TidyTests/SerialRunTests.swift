// Checks that a plain `swift test` runs one test at a time: see Tests/CTestSetup.

import Foundation
import Synchronization
import TestSupport
import Testing

#if os(Linux)
  @Suite(.timeLimit(.minutes(5)))
  struct SerialRunTests {
    private static let running = Atomic<Int>(0)

    @Test(arguments: 1...3)
    func `no other test runs meanwhile`(number: Int) async throws {
      #expect(Self.running.add(1, ordering: .relaxed).newValue == 1)
      try await Task.sleep(for: .milliseconds(50))
      Self.running.subtract(1, ordering: .relaxed)
    }

    @Test func `the test program runs one test at a time without any option`() throws {
      let command = [
        "-u", "SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", CommandLine.arguments[0],
        "--testing-library", "swift-testing", "--filter", "SerialRunTests/`no other test",
      ]
      let end = try RunningProgram(command, program: URL(filePath: "/usr/bin/env")).finish()
      #expect(end.code == 0 && (end.output + end.error).contains("Test run with 1 test"), "\(end)")
    }
  }
#endif
