// The Python package, held tuples and admitted groups, against real agents.
// The tests are in Tests/EndToEnd/Python.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  private let modules: [String] = [
    "pytest", "gunicorn", "uvicorn", "gevent", "werkzeug", "mypy", "cbor2", "freezegun",
  ]
  private let hasPytest = modules.allSatisfy {
    FileManager.default.fileExists(atPath: "/usr/lib/python3/dist-packages/" + $0)
  }

  /// Each start of pytest costs as much as a short file, so it runs several files.
  private func expectPytestPasses(_ files: [String]) throws {
    let tests = files.map { Repository.root.appending(path: "Tests/EndToEnd/Python/test_\($0).py").path }
    let result = try RunningProgram(
      ["-B", "-m", "pytest", "-q", "-rs", "--grapevine=" + RunningProgram.grapevine.path] + tests,
      program: URL(filePath: "/usr/bin/python3")
    ).finish()
    #expect(result.code == 0, "\(result.output)\(result.error)")
    if result.output.contains("SKIPPED") { print(result.output) }
  }

  @Suite(.enabled(if: hasPytest, "pytest or a package of its tests is missing: run 'make test-tools'"))
  struct PythonPackageTests {
    @Test(arguments: [
      ["calls", "restarts", "asyncio"], ["holders", "checks", "hung_commands"],
      ["discovery", "follower", "clocks"],
    ])
    func `pytest passes`(files: [String]) throws { try expectPytestPasses(files) }
  }

  /// A suite of its own, so that it runs in parallel with the other.
  @Suite(.enabled(if: hasPytest, "pytest or a package of its tests is missing: run 'make test-tools'"))
  struct PythonProcessTests {
    @Test(arguments: [
      ["processes", "hold", "group", "pages"], ["deploys"], ["sharing"],
      ["listening", "interruptions", "lifetimes", "package"],
    ])
    func `pytest passes`(files: [String]) throws { try expectPytestPasses(files) }
  }
#endif
