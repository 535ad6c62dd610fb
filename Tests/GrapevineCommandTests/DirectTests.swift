import Foundation
import GrapevineConsole
import GrapevineCore
import Synchronization
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineClient
@testable import GrapevineControl

@Suite("Messages and questions through an agent: the arguments", .timeLimit(.minutes(5)))
struct DirectWordTests {
  private func bytes(_ line: String) -> [[UInt8]] {
    Array((ControlLine.words(of: Array(line.utf8)) ?? []).dropFirst())
  }

  @Test("a request line survives a round trip, whatever its arguments contain")
  func roundTrip() throws {
    var words = DirectWords()
    words.length = 7
    words.members = ["web 1", "50%"]
    words.time = .milliseconds(1_500)
    #expect(words.line("ask") == "ask 7 within=1500 to=web%201 to=50%25")
    #expect(try DirectWords(ask: bytes(words.line("ask"))) == words)
    words.members = []
    words.tag = ("a key", "x=y")
    #expect(try DirectWords(ask: bytes(words.line("ask"))) == words)
    words.tag = ("empty", "")
    #expect(try DirectWords(ask: bytes(words.line("ask"))) == words)
    words.tag = nil
    #expect(try DirectWords(broadcast: bytes(words.line("broadcast"))) == words)
    words.time = nil
    (words.topic, words.order) = ("a topic", .causal)
    #expect(words.line("broadcast") == "broadcast 7 topic=a%20topic order=causal")
    let read = try DirectWords(broadcast: bytes(words.line("broadcast")))
    #expect(read == words && read.topic == "a topic" && read.order == .causal)
    (words.topic, words.order, words.time) = ("", .unordered, .seconds(1))
    #expect(try DirectWords(broadcast: bytes(words.line("broadcast"))).order == .unordered)
    (words.order, words.time) = (nil, nil)
    words.members = ["a b"]
    #expect(try DirectWords(send: bytes(words.line("send"))) == words)
  }

  @Test func `an urgent message may have a topic`() throws {
    var words = DirectWords()
    (words.length, words.topic, words.isUrgent) = (4, "news", true)
    #expect(words.line("broadcast") == "broadcast 4 topic=news order=urgent")
    let read = try DirectWords(broadcast: bytes(words.line("broadcast")))
    #expect(read == words && read.isUrgent)
  }

  @Test(
    "invalid arguments are refused with what is allowed",
    arguments: [
      "ask", "ask x", "ask 1 within", "ask 1 within=0", "ask 1 within=x", "ask 1 within=99999999999",
      "ask 1 to=a tag=b=c", "ask 1 tag=b", "ask 1 tag==c", "ask 1 tag=a=b tag=c=d", "ask 1 else=1",
      "ask 99999999999", "ask 1 %ff=1",
    ])
  func refused(line: String) {
    #expect(throws: ControlFailure.self) { try DirectWords(ask: bytes(line)) }
  }

  @Test(
    "a broadcast with invalid or incompatible options is refused",
    arguments: [
      "broadcast", "broadcast 1 topic=", "broadcast 1 order=lifo", "broadcast 1 count=5 topic=a",
      "broadcast 1 count=5 order=urgent", "broadcast 1 else=1",
      "broadcast 1 topic=\(String(repeating: "x", count: 256))",
    ])
  func refusedBroadcast(line: String) {
    #expect(throws: ControlFailure.self) { try DirectWords(broadcast: bytes(line)) }
  }

  @Test(
    "the command line names incompatible options",
    arguments: [
      ["--topic", "", "x"], ["--topic", String(repeating: "x", count: 256), "x"], ["--order", "lifo", "x"],
      ["--to", "b", "--topic", "a", "x"], ["--to", "b", "--order", "fifo", "x"],
      ["--count", "1", "--topic", "a", "x"], ["--file", "a", "x"], ["--file", ""],
      ["--urgent", "--to", "b", "x"], ["--urgent", "--order", "fifo", "x"],
      ["--urgent", "--count", "1", "x"],
    ])
  func usage(arguments: [String]) {
    #expect(throws: UsageError.self) { try SendCommand.main(arguments) }
  }

  @Test("a payload beyond an agent's limit is refused before it is sent")
  func length() throws {
    var words = try DirectWords(send: bytes("send a 100"))
    #expect(try words.checkedLength(limit: 100) == 100)
    #expect(throws: ControlFailure.self) { try words.checkedLength(limit: 99) }
    words.length = DirectWords.readLimit + 1
    #expect {
      try words.checkedLength(limit: 99)
    } throws: {
      "\($0)"
        == "it has more than 134217728 bytes; at most 99 are allowed: send it in parts, or raise --message-limit or --memory"
    }
    #expect(throws: ControlFailure.self) { try DirectWords(send: bytes("send a")) }
    #expect(throws: ControlFailure.self) { try DirectWords(send: bytes("send a 1 2")) }
    #expect(throws: ControlFailure.self) { try DirectWords(broadcast: bytes("broadcast 1 within=5")) }
  }
}

@Suite("The command that answers", .timeLimit(.minutes(5)))
struct ShellCallTests {
  private func output(_ command: String, for input: String = "", limit: Int = 100) async throws
    -> ShellCall.Output
  {
    try await ShellCall(command: command, limit: limit, timeout: 240_000_000_000).output(
      for: Array(input.utf8))
  }

  private func answer(_ command: String, to question: String, limit: Int = 100) async throws -> String {
    String(decoding: try await output(command, for: question, limit: limit).bytes, as: UTF8.self)
  }

  @Test("it gets the question, and what it prints is the answer")
  func answers() async throws {
    #expect(try await answer("cat", to: "hello") == "hello")
    #expect(try await answer("read line; echo \"$line!\"; echo more", to: "one\ntwo") == "one!\nmore")
    #expect(try await answer("echo not reading", to: String(repeating: "x", count: 1_000)) == "not reading")
    #expect(try await answer("head -c 500000 /dev/zero >&2; echo fine", to: "") == "fine")
    #expect(try await answer("true", to: "x") == "")
  }

  @Test("an answer that is too long is truncated, with the reason")
  func cut() async throws {
    let truncated: ShellCall.Output = try await output("printf 0123456789", limit: 4)
    #expect(truncated.bytes == Array("0123".utf8) && truncated.truncation == "it printed 10 bytes")
    #expect(try await output("printf 0123", limit: 4).truncation == nil)
  }

  @Test(arguments: ["", "echo", "echo; echo"])
  func `trailing newlines do not count towards the highest limit`(newlines: String) async throws {
    let limit: Int = ShellCall.highestLimit
    let whole: ShellCall.Output = try await output("head -c \(limit) /dev/zero; \(newlines)", limit: limit)
    #expect(whole.bytes.count == limit && whole.truncation == nil)
    let truncated: ShellCall.Output = try await output(
      "head -c \(limit + 1) /dev/zero; \(newlines)", limit: limit)
    #expect(truncated.bytes.count == limit && truncated.truncation != nil)
  }

  @Test(
    "a command that closes its output and keeps running is ended, with its children",
    arguments: [false, true])
  func endless(isCancelled: Bool) async throws {
    let directory = try TemporaryDirectory()
    let call: ShellCall = ShellCall(
      command: "sleep 1000 & echo $! > \(directory.file("pid")); exec >&-; wait",
      timeout: isCancelled ? 1_000_000_000_000 : 4_000_000_000)
    let start: ContinuousClock.Instant = .now
    let task: Task<ShellCall.Output, any Error> = Task { try await call.output(for: []) }
    try #require(await eventually { (try? directory.text("pid"))?.hasSuffix("\n") == true })
    if isCancelled { task.cancel() }
    await #expect(throws: ControlFailure(isCancelled ? "it was cancelled" : "it timed out after 4 s")) {
      try await task.value
    }
    let text = try directory.text("pid")
    let grandchild = try #require(Int32(text.trimmingCharacters(in: .whitespacesAndNewlines)))
    // The process that inherits it may take a moment to notice.
    #expect(await eventually { Self.hasEnded(grandchild) })
    #expect(start.duration(to: .now) < .seconds(60))
  }

  /// Whether a process is gone, or dead and not yet waited for.
  private static func hasEnded(_ process: Int32) -> Bool {
    let status = (try? String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8)) ?? ""
    return kill(process, 0) != 0 || status.contains(") Z ") || status.contains(") X ")
  }

  @Test("a pipe that nobody reads ends what writes to it")
  func brokenPipe() async throws {
    // Programs that a shell starts inherit that SIGPIPE is ignored; a shell cannot undo it.
    signal(SIGPIPE, SIG_IGN)
    #expect(try await answer("sh -c 'kill -PIPE $$; echo alive'; echo ended", to: "") == "ended")
  }

  @Test("a command that fails produces no answer, and endless output is truncated")
  func failures() async throws {
    await #expect(throws: ControlFailure("exit code 3: no such table")) {
      try await output("echo partly; echo note >&2; echo no such table >&2; exit 3")
    }
    await #expect(throws: ControlFailure("signal 9")) { try await output("kill -9 $$") }
    #expect(try await answer("yes", to: "x") == String(repeating: "y\n", count: 50))
  }
}

@Suite("Reports of large messages that do not arrive")
struct TransferReportTests {
  private let id = TransferID(origin: MemberID(0x1234_5678_9abc_def0), sequence: 7)

  @Test("failures and cancellations are reported, the rest is not")
  func told() throws {
    #expect(TransferReport(.progress(id, held: 1, total: 2)) == nil)
    #expect(TransferReport(.completed(id, bytes: 2)) == nil)
    for (update, state, words) in [
      (TransferUpdate.cancelled(id), "cancelled", "was cancelled"),
      (.failed(id, .unavailable), "failed", "failed (unavailable)"),
    ] {
      let report = try #require(TransferReport(update))
      #expect(report.text == "large message 7 of 12345678 \(words)")
      var output = JSONWriter()
      report.write(to: &output)
      let line = try JSONReader.read(output.bytes[...].dropLast())
      #expect(line["event"]?.text == "transfer" && line["state"]?.text == state)
      #expect(line["sequence"]?.count == 7 && line["sender"]?.text == id.origin.description)
    }
  }

  @Test("the help names all events")
  func help() {
    for event in ["orderGap", "transfer", "gap", "direct"] {
      #expect(AgentCommand.table.help.contains(event))
    }
  }
}

@Suite("grapevine send and ask, end to end", .serialized, .timeLimit(.minutes(5)))
struct DirectEndToEndTests {

  /// Agents that all know each other, by name; `with` has the other options of each.
  private func agents(_ list: [(name: String, with: [String])], in directory: TemporaryDirectory) throws
    -> [RunningProgram]
  {
    var running: [RunningProgram] = []
    var contact: String?
    for (name, options) in list {
      var arguments = ["agent", "--json", "--bind", "127.0.0.1:0", "--name", name]
      arguments += ["--control", directory.file("\(name).sock")] + options
      if let contact { arguments += ["--join", contact] }
      let agent = try RunningProgram(arguments)
      let address = try agent.address()
      contact = contact ?? address
      running.append(agent)
    }
    // The first one hears of all the others; these need not know each other.
    for _ in list.dropFirst() { _ = try #require(running[0].line(with: "\"joined\"")) }
    return running
  }

  @Test("messages to one and to all, questions and receipts")
  func talk() throws {
    let directory = try TemporaryDirectory()
    let running = try agents(
      [("a", []), ("b", ["--tag", "role=web", "--answer", "cat"]), ("c", ["--answer", "exit 1"])],
      in: directory)
    let agent = ["--agent", directory.file("a.sock")]
    func grapevine(_ arguments: String...) throws -> (output: String, error: String, code: Int32) {
      try RunningProgram(arguments + agent).finish()
    }
    let sent = try grapevine("send", "--to", "b", "for you alone")
    #expect(sent.code == 0 && sent.output.isEmpty && sent.error.isEmpty, "\(sent)")
    let direct = try #require(running[1].line(with: "\"direct\""))
    #expect(direct.contains("for you alone"))

    let counted = try grapevine("send", "--count", "60", "for all")
    #expect(counted.code == 0 && counted.output.hasSuffix("2 of 2 other members received it\n"), "\(counted)")
    for one in running.dropFirst() {
      let line = try #require(one.line(with: "\"delivery\""))
      #expect(line.contains("for all"))
    }

    let asked = try grapevine("ask", "--tag", "role=web", "--within", "60", "load?")
    #expect(asked.code == 0 && asked.output == "b\tload?\n", "\(asked)")
    let partly = try grapevine("ask", "--within", "60", "who?")
    #expect(partly.code == 2 && partly.output == "b\twho?\n", "\(partly)")
    #expect(partly.error.contains("c: the --answer command failed: exit code 1\n"), "\(partly)")
    #expect(partly.error.contains("1 of 2 members replied, missing c\n"), "\(partly)")
    // A client of 0.9.0 takes each line before the last for a reply.
    let failed = try grapevine("ask", "--json", "--to", "c", "--within", "60", "who?")
    let end: JSONValue = try JSONReader.read(Array(failed.output.utf8).dropLast())
    #expect(end["answers"]?.count == 0 && end["missing"] == .array([.string("c")]))
    #expect(end["failures"]?["c"]?.text == "the --answer command failed: exit code 1")

    let nobody = try grapevine("send", "--to", "nobody", "x")
    #expect(nobody.code == 1 && nobody.error.contains("no living member"), "\(nobody)")
    #expect(try grapevine("send", "--to", "b", "--count", "1", "x").code == 64)
    for one in running { one.process.terminate() }
    for one in running { #expect(one.finish().code == 0) }
  }

  @Test(arguments: [[], ["--on-limit", "2"]])
  func `an agent asks itself, and an abandoned request blocks no other`(options: [String]) throws {
    let directory = try TemporaryDirectory()
    let command: String = "read q; [ $q = quick ] || sleep 100; echo fine"
    let running = try agents([("a", ["--answer", command, "--on-timeout", "10s"] + options)], in: directory)
    func grapevine(_ arguments: String...) throws -> (output: String, error: String, code: Int32) {
      try RunningProgram(arguments + ["--to", "a", "--agent", directory.file("a.sock")]).finish()
    }
    #expect(try grapevine("send", "note").code == 0)
    #expect(running[0].line(with: "\"direct\"")?.contains("note") == true)
    for _ in 0..<2 { #expect(try grapevine("ask", "--within", "1", "slow").code == 2) }
    let quick = try grapevine("ask", "--within", "6", "quick")
    #expect(quick.code == 0 && quick.output == "a\tfine\n", "\(quick)")
    let slow = try grapevine("ask", "--within", "200", "slow")
    #expect(slow.code == 2 && slow.error.contains("timed out after 10 s"), "\(slow)")
    running[0].process.terminate()
    #expect(running[0].finish().code == 0)
  }

  @Test func `sent messages and lines of standard input arrive in order on a lossy network`() throws {
    let directory = try TemporaryDirectory()
    let running = try agents([("a", []), ("b", ["--loss", "0.2"])], in: directory)
    let texts = (0..<40).map { "number \($0) " + String(repeating: "x", count: $0 % 2 == 0 ? 20_000 : 700) }
    for text in texts[..<20] {
      #expect(try RunningProgram(["send", "--agent", directory.file("a.sock"), text]).finish().code == 0)
    }
    running[0].say(texts[20...].joined(separator: "\n") + "\n")
    for number in texts.indices {
      try #require(running[1].line(with: "\"delivery\"")?.contains("number \(number) ") == true)
    }
    for one in running { one.process.terminate() }
    for one in running { #expect(one.finish().code == 0) }
  }

  @Test("topics, order, files, standard input and lines that are longer than a datagram")
  func large() throws {
    let directory = try TemporaryDirectory()
    let running = try agents(
      [("a", []), ("b", ["--topic", "news", "--topic", "more"]), ("c", [])], in: directory)
    let agent = ["--agent", directory.file("a.sock")]
    func grapevine(_ arguments: String...) throws -> (output: String, error: String, code: Int32) {
      try RunningProgram(arguments + agent).finish()
    }
    let long = String(repeating: "0123456789abcdef", count: 2_500)
    let file = directory.file("large")
    try long.write(toFile: file, atomically: true, encoding: .utf8)
    let sent = try grapevine("send", "--topic", "news", "--order", "fifo", "--file", file)
    #expect(sent.code == 0 && sent.output.isEmpty && sent.error.isEmpty, "\(sent)")
    #expect(try grapevine("send", "--topic", "news", "--order", "fifo", "small").code == 0)
    #expect(try grapevine("send", "--topic", "elsewhere", "unheard").code == 0)
    let first = try #require(running[1].line(with: "\"delivery\""))
    let event = try JSONReader.read(Array(first.utf8)[...])
    #expect(event["topic"]?.text == "news" && event["payload"]?.text == long)
    let second = try JSONReader.read(Array(try #require(running[1].line(with: "\"delivery\"")).utf8)[...])
    #expect(second["topic"]?.text == "news" && second["payload"]?.text == "small")

    let counted = try grapevine("send", "--count", "60", "--file", file)
    #expect(counted.code == 0 && counted.output.hasSuffix("2 of 2 other members received it\n"), "\(counted)")
    running[0].say("\(long)\n")
    let taken = try #require(running[0].line(with: "\"broadcast\""))
    let length = try JSONReader.read(Array(taken.utf8)[...])["length"]?.count
    #expect(length.map(Int.init) == long.utf8.count)
    for _ in 0..<2 {
      let line = try #require(running[2].line(with: "\"delivery\""))
      let event = try JSONReader.read(Array(line.utf8)[...])
      #expect(event["topic"] == nil && event["payload"]?.text == long)
    }
    let missing = try grapevine("send", "--file", directory.file("none"))
    #expect(missing.code == 1 && missing.error.contains("does not exist"), "\(missing)")
    let toOne = try grapevine("send", "--to", "b", "--file", file)
    #expect(toOne.code == 0, "\(toOne)")
    for one in running { one.process.terminate() }
    for one in running { #expect(one.finish().code == 0) }
  }

  @Test func `all answers are printed, also at the greatest length`() throws {
    let (directory, length) = (try TemporaryDirectory(), 1 << 20)
    let options = ["--answer", "head -c \(length) /dev/zero | tr -c x x"]
    let running = try agents([("a", [])] + (1...3).map { ("m\($0)", options) }, in: directory)
    let asked = try RunningProgram(["ask", "--within", "120", "?", "--agent", directory.file("a.sock")])
      .finish()
    #expect(asked.code == 0, "\(asked.error)")
    let lengths: [Int] = Array(asked.output.utf8).split(separator: 10).map(\.count)
    #expect(lengths == [Int](repeating: 3 + length, count: 3))
    for one in running { one.process.terminate() }
    for one in running { #expect(one.finish().code == 0) }
  }

  @Test(arguments: [
    (asker: [String](), answerer: ["--answer", "seq 1000", "--answer-limit", "10"], length: 10),
    (asker: [], answerer: ["--answer", "yes"], length: 1 << 20),
    (asker: ["--message-limit", "64Ki"], answerer: ["--answer", "seq 100000"], length: 1_148),
  ])
  func `a truncated answer is printed, reported, and an error`(
    asker: [String], answerer: [String], length: Int
  ) throws {
    let directory = try TemporaryDirectory()
    let running = try agents([("a", asker), ("b", answerer)], in: directory)
    let ask = ["ask", "--within", "120", "?", "--agent", directory.file("a.sock")]
    let text = try RunningProgram(ask + ["--to", "b"]).finish()
    #expect(text.code == 2 && text.error.contains("the reply of b is truncated"), "\(text.error)")
    #expect(text.output.hasPrefix("b\t"))
    let json = try RunningProgram(ask + ["--json"]).finish()
    let reply = try JSONReader.read(try #require(Array(json.output.utf8).split(separator: 10).first))
    #expect(json.code == 2 && reply["truncated"] == .bool(true))
    #expect(reply["payload"]?.text?.utf8.count == length)
    for one in running { one.process.terminate() }
    for one in running { #expect(one.finish().code == 0) }
  }

  @Test("an asker that crashes holds up nobody else")
  func crashedAsker() throws {
    let directory = try TemporaryDirectory()
    let running = try agents(
      [("a", []), ("b", ["--answer", "touch \(directory.file("asked")); sleep 1; cat"]), ("c", [])],
      in: directory)
    let lost = try RunningProgram([
      "ask", "--to", "b", "--within", "60", "x", "--agent", directory.file("a.sock"),
    ])
    func members(_ status: String) throws -> String {
      try RunningProgram(["members", "--status", status, "--agent", directory.file("c.sock")]).finish().output
    }
    let isAsked = try blockUntil {
      try FileManager.default.fileExists(atPath: directory.file("asked")) && members("alive").contains(" b ")
    }
    try #require(isAsked)
    kill(running[0].process.processIdentifier, SIGKILL)
    let asked = try RunningProgram([
      "ask", "--to", "b", "--within", "60", "y", "--agent", directory.file("c.sock"),
    ])
    .finish()
    #expect(asked.code == 0 && asked.output == "b\ty\n", "\(asked)")
    // After two seconds of sleep: nobody waited until the asker was found to be gone.
    #expect(!(try members("failed").contains(" a ")))
    _ = lost.finish()
    for one in running.dropFirst() { one.process.terminate() }
    for one in running.dropFirst() { #expect(one.finish().code == 0) }
  }
}
