// The Python package, held tuples and admitted groups, against real agents. The tests are in Tests/Python.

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

  @Suite(.enabled(if: hasPytest, "pytest or a package of its tests is missing: run 'make test-tools'"))
  struct PythonPackageTests {
    /// Each start of pytest costs as much as a short file.
    @Test(arguments: [
      ["calls", "restarts", "asyncio"], ["processes", "hold", "group", "pages"],
      ["holders", "checks", "hung_commands"],
      ["discovery", "follower", "clocks"], ["deploys"],
      ["sharing", "listening", "interruptions", "lifetimes", "package"],
    ])
    func `pytest passes`(files: [String]) throws {
      let tests = files.map {
        Repository.root.appending(path: "Tests/Python/test_\($0).py").path
      }
      let result = try RunningProgram(
        ["-B", "-m", "pytest", "-q", "-rs", "--grapevine=" + RunningProgram.grapevine.path] + tests,
        program: URL(filePath: "/usr/bin/python3")
      ).finish()
      #expect(result.code == 0, "\(result.output)\(result.error)")
      if result.output.contains("SKIPPED") { print(result.output) }
    }
  }
#endif
