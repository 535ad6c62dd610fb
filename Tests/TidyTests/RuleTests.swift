// Each house rule must fail on a bad sample and pass a good one; a rule that cannot fail checks nothing.

import Testing

@Suite("Tidy: each rule can fail")
struct RuleTests {
  private func core(_ text: String) -> File { File(path: "Sources/GrapevineCore/Sample.swift", text: text) }

  private func repeated(_ line: String, _ count: Int) -> String {
    String(repeating: line + "\n", count: count)
  }

  @Test(
    "a file longer than its limit is found",
    arguments: [("Sources/Grapevine/A.swift", fileLinesMax), ("Tests/ATests/A.swift", testFileLinesMax)])
  func longFile(path: String, limit: Int) {
    #expect(fileLength(File(path: path, text: repeated("let a = 1", limit))).isEmpty)
    #expect(fileLength(File(path: path, text: repeated("let a = 1", limit + 1))).map(\.line) == [limit + 1])
  }

  @Test(
    "a function longer than 70 lines is found",
    arguments: ["func long(a: Int = { 1 }()) throws(E) -> Int {", "init?<T>(_ a: T) where T: P {"])
  func longFunction(head: String) {
    let body = { (lines: Int) in "\n" + head + "\n" + self.repeated("  a(\"}\") // }", lines) + "}\n" }
    #expect(functionLength(core(body(functionLinesMax - 2))).isEmpty)
    #expect(functionLength(core(body(functionLinesMax - 1))).map(\.line) == [2])
  }

  @Test("a type with too many stored fields is found; computed, static and nested ones do not count")
  func manyFields() {
    let others =
      "  var computed: Int { 1 }\n  static let shared = 1\n  func f() {\n    let local = 1\n  }\n}\n"
    let type = { (count: Int) in "struct Big {\n" + self.repeated("  var a = 1", count) + others
    }
    #expect(storedFields(core(type(storedFieldsMax))).isEmpty)
    #expect(storedFields(core(type(storedFieldsMax + 1))).map(\.line) == [1])
  }

  @Test(arguments: [
    "private var a = 1": true, "package private(set) var a = 1": true, "let a = 1": true,
    "private let a: FixedTable<Int>": true,
    "var a = 1": false, "public internal(set) var a = 1": false, "let a: FixedTable<Int>": false,
  ])
  func `a type whose fields no other file can write may have more fields and lines`(
    field: String, isClosed: Bool
  ) {
    let type = { (lines: Int) in "struct Big {\n" + self.repeated("  " + field, lines - 2) + "}\n" }
    #expect(storedFields(core(type(100))).isEmpty == isClosed)
    #expect(fileLength(core(type(650))).isEmpty == isClosed)
    #expect(
      !fileLength(core(type(closedTypeLinesMax + 1))).isEmpty
        && !fileLength(core(type(300) + type(300))).isEmpty)
  }

  @Test("calls of initialisers and requirements of protocols are not functions with bodies")
  func notFunctions() {
    let code = """
      protocol P {
        func first()
        init()
        var value: Int { get }
      }
      let value = Value.init(1)
      if true { }
      func real() { }
      """
    #expect(functions(in: code) == [Function(name: "real", line: 8, lineCount: 1)])
  }

  @Test(
    "a source without a header comment is found",
    arguments: ["import Glibc\n", "/// Value.\nlet a = 1\n", ""])
  func noHeader(text: String) {
    #expect(headerComment(core(text)).count == 1)
    #expect(headerComment(core("// What this is.\n" + text)).isEmpty)
    #expect(headerComment(File(path: "Tests/ATests/A.swift", text: text)).isEmpty)
    #expect(headerComment(File(path: "Package.swift", text: text)).isEmpty)
  }

  @Test(
    "what the core must not do is found, in the core only",
    arguments: [
      "Task { }", "func f() async", "await f()", "clock_gettime(CLOCK_MONOTONIC, &t)", "ContinuousClock.now",
      "SuspendingClock()", "Date()", "Int.random(in: 0..<f(9))", "Bool.random()",
      "SystemRandomNumberGenerator()", "a.shuffled()", "a.shuffle()", "a.randomElement()",
      "fatalError(\"x\")", "try! f()", "\"\\(Date())\"",
    ])
  func impureCore(code: String) {
    #expect(pureCore(core("// Header.\n" + code)).map(\.line) == [2])
    #expect(pureCore(File(path: "Sources/Grapevine/A.swift", text: code)).isEmpty)
  }

  @Test(
    "what the core may do, or only speaks of, is not found",
    arguments: [
      "Int.random(in: f(0)..<9, using: &generator)", "a.shuffled(using: &generator)",
      "a.randomElement(using: &generator)", "// await Task", "/* try! /* Date() */ await */", "\"await\"",
      "#\"await \\(Date())\"#", "\"\"\"\nawait \" try!\n\"\"\"", "awaiting()", "asyncTask", "update(now)",
    ])
  func pureCode(code: String) {
    #expect(pureCore(core(code)).isEmpty)
  }

  @Test(
    "Foundation in a source is found",
    arguments: [
      "import Foundation", "import FoundationEssentials", "@preconcurrency import struct Foundation.Date",
      "#if canImport(Foundation)\n  import Foundation\n#endif",
    ])
  func foundation(code: String) {
    for module in ["GrapevineCore", "GrapevineCommand"] {
      #expect(noFoundation(File(path: "Sources/\(module)/A.swift", text: code)).count == 1)
    }
    #expect(noFoundation(File(path: "Tests/ATests/A.swift", text: code)).isEmpty)
    #expect(noFoundation(core("// import Foundation")).isEmpty)
  }

  @Test("FoundationEssentials is allowed outside the library")
  func essentials() {
    let code: String =
      "#if canImport(FoundationEssentials)\n  import FoundationEssentials\n#else\n  import Foundation\n#endif"
    #expect(noFoundation(File(path: "Sources/GrapevineConsole/A.swift", text: code)).isEmpty)
    for module in ["GrapevineCore", "GrapevineTransport", "Grapevine"] {
      #expect(noFoundation(File(path: "Sources/\(module)/A.swift", text: code)).count == 2)
    }
  }

  @Test("an import of the core is found, unless it is the C library")
  func importOfCore() {
    let code = "import Glibc\n@testable import GrapevineTransport\nimport Synchronization\n"
    #expect(coreImports(core(code)).map(\.line) == [2, 3])
    #expect(coreImports(File(path: "Sources/Grapevine/A.swift", text: code)).isEmpty)
  }

  @Test(
    "an engine that names another one is found, and so is a part of the core that composes engines",
    arguments: ["Broadcast/Push.swift", "Wire/Frame.swift", "Overlay/Links/Link.swift"])
  func engineNamed(path: String) {
    let file = File(path: "Sources/GrapevineCore/\(path)", text: "var map: TupleMap")
    #expect(enginesApart(file).count == 1)
  }

  @Test(
    "the node, the configuration and an engine itself may name it",
    arguments: ["Node+Tuples.swift", "Configuration.swift", "Tuples/TupleMap+Time.swift"])
  func engineAtHome(path: String) {
    let file = File(path: "Sources/GrapevineCore/\(path)", text: "var map: TupleMap")
    #expect(enginesApart(file).isEmpty)
  }

  @Test("a part of a public type without documentation is found, and nothing else")
  func undocumentedParts() {
    let code = """
      public enum Kind:
        Sendable
      {
        /// First.
        case first
        case second
        static func own() {}
        var isFirst: Bool {
          switch self {
          case .first: true
          default: false
          }
        }
      }
      enum Own { case first }
      public protocol Part {
        /// Its value.
        @available(*, deprecated)
        var value: Int { get }
        func change()
      }
      struct Other { func change() {} }
      """
    #expect(documentedParts(core(code)).map(\.line) == [6, 20])
  }

  @Test("a leftover marker is found in any file", arguments: ["TO" + "DO", "FIX" + "ME", "XX" + "X"])
  func marker(marker: String) {
    #expect(leftoverMarkers(File(path: "README.md", text: "a\n<!-- \(marker): b -->\n")).map(\.line) == [2])
    #expect(leftoverMarkers(core("let a = 1 // \(marker)\n")).count == 1)
    #expect(leftoverMarkers(core("mkdtemp(\"\(marker)\(marker)\")\n")).isEmpty)
  }

  @Test("blanking keeps lines and the code inside interpolations")
  func blanking() {
    #expect(codeOnly("a /* b\n */ c // d\n\"e\\(f(\")\"))g\" h") == "a     \n    c     \n   (f(   ))   h")
    #expect(codeOnly("#if x\n##\"a\"# \\#(b)\"## c") == "#if x\n" + String(repeating: " ", count: 16) + "c")
    #expect(codeOnly("#/\"/# a \"\\\"\" b") == "      a      b")
  }

  @Test("a short time limit is found among the tests of commands alone")
  func shortLimit() {
    func found(_ module: String, _ minutes: Int) -> [Int] {
      let code = "import Testing\n@Suite(\"a\", .timeLimit(.minutes(\(minutes))))\nstruct A {}\n"
      return patientTests(File(path: "Tests/\(module)/A.swift", text: code)).map(\.line)
    }
    #expect(found("GrapevineCommandTests", 1) == [2])
    #expect(found("GrapevineCommandTests", 3) == [])
    #expect(found("GrapevineTests", 1) == [])
  }

  @Test("a condition of a test needs a reason")
  func skipReason() {
    func found(_ trait: String) -> [Int] {
      skipReasons(File(path: "Tests/A/A.swift", text: "import Testing\n@Test(\"a\", \(trait), .b)\n")).map(
        \.line)
    }
    #expect(found(".enabled(if: has(1, [2, 3]))") == [2])
    #expect(found(".disabled(\n  if: isRoot)") == [2])
    #expect(found(".disabled()") == [2])
    #expect(found(".enabled(if: has(1), \"why\")") == [])
    #expect(found(".disabled(\"why\")") == [])
  }
}
