// The command line: texts that a table accepts, texts that it refuses, and the errors.

import Foundation
import Testing

@testable import GrapevineConsole

@Suite("Command line: one table for parsing and help")
struct ArgumentTests {
  let table = CommandLineTable(
    name: "try", summary: "Tries.",
    options: [
      Option(name: "--count", placeholder: "N", value: .integer(1...9, default: 3), help: "How many"),
      Option(name: "--share", placeholder: "P", value: .real(0...1, default: 0.5), help: "How much"),
      Option(name: "--kind", placeholder: "K", value: .choice(["a", "b"], default: "a"), help: "Which"),
      Option(name: "--to", placeholder: "ADDR", value: .list, help: "Where"),
      Option(name: "--loud", value: .flag, help: "Whether"),
    ], exitCodes: [(0, "well")], example: "grapevine try")

  @Test("a missing option has its default")
  func defaults() throws {
    let arguments = try #require(try table.parse([]))
    #expect(arguments.integer("--count") == 3)
    #expect(arguments.real("--share") == 0.5)
    #expect(arguments.text("--kind") == "a")
    #expect(arguments.list("--to") == [])
    #expect(!arguments.has("--loud"))
  }

  @Test("a value follows the name or an equals sign; lists grow, other options keep the last value")
  func values() throws {
    let line = [
      "--count", "1", "--to", "x:1", "--count=9", "--to=y=z", "--loud", "--share", "1", "--kind", "b",
    ]
    let arguments = try #require(try table.parse(line))
    #expect(arguments.integer("--count") == 9)
    #expect(arguments.list("--to") == ["x:1", "y=z"])
    #expect(arguments.real("--share") == 1)
    #expect(arguments.text("--kind") == "b")
    #expect(arguments.has("--loud"))
  }

  @Test("an option may have a meaning without a value")
  func alone() throws {
    var table = table
    table.options.append(Option(name: "--at", value: .text(default: ""), help: "Where", alone: "here"))
    for (line, value) in [
      (["--at"], "here"), (["--at", "--loud"], "here"), (["--at", "there"], "there"),
      (["--at=there"], "there"),
    ] {
      #expect(try table.parse(line)?.text("--at") == value)
    }
    #expect(try table.parse([])?.has("--at") == false)
  }

  @Test("a time is a number of seconds, has a unit, or is forever")
  func times() throws {
    var table = table
    table.options = [
      Option(
        name: "--for", placeholder: "S", value: .time(0.1...9, default: 2, isEndless: true), help: "How long")
    ]
    #expect(try table.parse([])?.time("--for") == .seconds(2))
    #expect(try table.parse(["--for", "0.5"])?.time("--for") == .milliseconds(500))
    #expect(try table.parse(["--for", "700ms"])?.time("--for") == .milliseconds(700))
    #expect(try #require(try table.parse(["--for", "forever"])).time("--for") == nil)
    #expect(
      throws: UsageError(
        command: "try",
        message:
          "--for is \"1m\"; it must be a time from 100ms to 9s, in seconds or with a unit, such as 500ms or 5m, or forever"
      )
    ) { try table.parse(["--for", "1m"]) }
    table.options[0].value = .time(0.1...9, default: 2)
    #expect(throws: UsageError.self) { try table.parse(["--for", "forever"]) }
  }

  @Test(
    "a usage error names the option, the value found and the values allowed",
    arguments: [
      (["--count", "0"], "--count is \"0\"; it must be a whole number from 1 to 9"),
      (["--count", "10"], "--count is \"10\"; it must be a whole number from 1 to 9"),
      (["--count", "many"], "--count is \"many\"; it must be a whole number from 1 to 9"),
      (["--share", "1.01"], "--share is \"1.01\"; it must be a number from 0 to 1"),
      (["--share", "nan"], "--share is \"nan\"; it must be a number from 0 to 1"),
      (["--kind", "c"], "--kind is \"c\"; it must be a or b"),
      (["--count"], "--count needs a value; write --count N"),
      (["--to", "--loud"], "--to needs a value, before \"--loud\""),
      (["--to", "--count=2"], "--to needs a value, before \"--count=2\""),
      (["--loud=yes"], "--loud takes no value, but got \"--loud=yes\""),
      (
        ["--nope"],
        "unknown option \"--nope\"; expected one of: --count, --share, --kind, --to, --loud, --help"
      ),
      (
        ["stray\u{1b}"],
        "unexpected argument \"stray?\"; expected one of: --count, --share, --kind, --to, --loud, --help"
      ),
    ])
  func refusals(line: [String], message: String) {
    #expect(throws: UsageError(command: "try", message: message)) { try table.parse(line) }
  }

  @Test(
    "a misspelt option suggests the intended one",
    arguments: [
      ("--cuont", "--count"), ("--shar", "--share"), ("--kidn=a", "--kind"), ("--lout", "--loud"),
      ("--hlep", "--help"),
    ])
  func misspelt(written: String, meant: String) {
    #expect(
      throws: UsageError(command: "try", message: "unknown option \"\(written)\"; did you mean \(meant)?")
    ) {
      try table.parse([written])
    }
  }

  @Test("help fits the terminal, however narrow", arguments: [40, 60, 100])
  func width(width: Int) {
    let lines = table.help(width: width).split(separator: "\n")
    #expect(lines.allSatisfy { $0.count <= width }, "\(lines.filter { $0.count > width })")
  }

  @Test("an operand is accepted at any position, once, and only if the table has one")
  func operand() throws {
    var table = table
    table.operands = [Operand(name: "FILE", help: "What to read")]
    let arguments = try #require(try table.parse(["--count", "2", "a b.txt", "--loud"]))
    #expect(arguments.operand == "a b.txt" && arguments.integer("--count") == 2 && arguments.has("--loud"))
    #expect(try table.parse([])?.operand == nil)
    #expect(table.help.contains("[OPTION]... [FILE]\n") && table.help.contains("What to read"))
    let allowed = "expected one of: --count, --share, --kind, --to, --loud, --help"
    #expect(
      throws: UsageError(
        command: "try",
        message:
          "expected one FILE, but got the extra argument \"b\": put text that contains spaces in quotes")
    ) {
      try table.parse(["a", "b"])
    }
    #expect(throws: UsageError(command: "try", message: "unknown option \"-a\"; \(allowed)")) {
      try table.parse(["-a"])
    }
  }

  @Test func `a negative number is an operand, and another operand with a dash gets the remedy`() throws {
    var table = table
    table.operands = [Operand(name: "VALUE", help: "What to write", isRequired: true)]
    #expect(try table.parse(["-1.5", "--loud"])?.operand == "-1.5")
    let message = "unknown option \"-Xmx2g\"; if it is the VALUE, write -- before it"
    #expect(throws: UsageError(command: "try", message: message)) { try table.parse(["-Xmx2g"]) }
  }

  @Test(
    "operands are read in order; a missing required one is reported; -- ends the options, - is an operand"
  )
  func operands() throws {
    var table = table
    table.operands = [
      Operand(name: "KEY", help: "Which", isRequired: true), Operand(name: "VALUE", help: "What"),
    ]
    #expect(table.help.contains("[OPTION]... KEY [VALUE]\n"))
    #expect(try table.parse(["a", "--loud", "b"])?.operands == ["a", "b"])
    #expect(try table.parse(["a", "-"])?.operands == ["a", "-"])
    let dashed = try #require(try table.parse(["--loud", "--", "--loud", "--help"]))
    #expect(dashed.operands == ["--loud", "--help"])
    #expect(throws: UsageError(command: "try", message: "KEY is missing")) { try table.parse(["--loud"]) }
    let message =
      "expected one KEY and one VALUE, but got the extra argument \"c\": put text that contains spaces in quotes"
    #expect(throws: UsageError(command: "try", message: message)) { try table.parse(["a", "b", "c"]) }
  }

  @Test("help names every option and its default, and --help has priority")
  func help() throws {
    #expect(try table.parse(["--loud", "--help", "--nope"]) == nil)
    for option in table.options { #expect(table.help.contains(option.name)) }
    #expect(table.help.contains("How many (default: 3)"))
  }

  @Test("bytes that are not UTF-8 reach commands that accept them, and are refused elsewhere")
  func rawBytes() throws {
    var table = table
    table.options.append(Option(name: "--from", value: .text(default: ""), help: "Whence", takesBytes: true))
    table.operands = [
      Operand(name: "KEY", help: "What", takesBytes: true), Operand(name: "FILE", help: "Where"),
    ]
    let latin = RawText.text([0x4b, 0xe4, 0x73, 0x65])
    let arguments = try #require(try table.parse(["--from", latin, latin]))
    #expect(RawText.bytes(of: arguments.text("--from")) == [0x4b, 0xe4, 0x73, 0x65])
    #expect(arguments.operands == [latin])
    for (line, name) in [(["--to", latin], "--to"), (["key", latin], "FILE")] {
      #expect {
        try table.parse(line)
      } throws: {
        ($0 as? UsageError)?.message == "\(name) is \"K\\xe4se\"; it must be UTF-8"
      }
    }
  }

  @Test(
    "a text stands for exactly its bytes",
    arguments: [
      [], Array("Käse €".utf8), [0x80], [0x4b, 0xe4, 0x73, 0x65], [0xf0, 0x9f, 0x98], [0xe2, 0x28, 0xa1],
      Array(1...255),
      // U+10FFE4, the character that stands for 0xE4.
      [0xf4, 0x8f, 0xbf, 0xa4], [0x61, 0xf4, 0x8f, 0xbf, 0xa4, 0xe4],
    ] as [[UInt8]])
  func rawText(bytes: [UInt8]) {
    let text = RawText.text(bytes)
    #expect(RawText.bytes(of: text) == bytes)
    #expect(RawText.withCString(text) { strlen($0) } == bytes.count)
    #expect(RawText.isRaw(text) == (String(validating: bytes, as: UTF8.self) != text))
  }
}
