// Settings of an agent as people write and save them.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

@Suite("Settings of an agent in a file", .timeLimit(.minutes(5)))
struct SettingsFileTests {
  let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func read(_ bytes: [UInt8]) throws -> [[String]] {
    let path = try directory.write(bytes, to: "settings")
    return try SettingsFile.lines(namedIn: ["--config", path]).map(\.arguments)
  }

  /// The error without the path of the file.
  private func fault(_ bytes: [UInt8]) -> String {
    do {
      return "read as \(try read(bytes))"
    } catch let error as UsageError {
      return error.message.replacing(directory.file("settings"), with: "settings")
    } catch {
      return "\(error)"
    }
  }

  @Test(
    "one line is read in all the ways that people write it",
    arguments: [
      "name web-1", "--name web-1", "name\tweb-1", "  name   web-1  ", "name=web-1", "name = web-1",
      "--name=web-1",
      "name \"web-1\"", "name 'web-1'", "name “web-1”", "name\u{a0}web-1",
    ])
  func spellings(line: String) throws {
    #expect(try read(Array(line.utf8)) == [["--name", "web-1"]])
  }

  @Test func `a line that repeats an option with the same value counts once`() throws {
    #expect(
      try read(Array("keys file\nname a\n--keys=file".utf8)) == [["--keys", "file"], ["--name", "a"]])
  }

  @Test("any editor may have saved it")
  func encodings() throws {
    let text = "# Schlüssel\nname Köln\n\ntag role=web\ntag zone=a\nno-member-events\n"
    let expected = [
      ["--name", "Köln"], ["--tag", "role=web"], ["--tag", "zone=a"], ["--no-member-events"],
    ]
    for text in [text, text.replacing("\n", with: "\r\n"), text.replacing("\n", with: "\r")] {
      #expect(try read(Array(text.utf8)) == expected)
      for encoding in [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian] {
        #expect(try read(Array(try #require("\u{feff}\(text)".data(using: encoding)))) == expected)
      }
    }
  }

  @Test("a shell command keeps its signs, and a value in quotes its #")
  func commands() throws {
    #expect(try read(Array("on message=echo \"a b\" # c".utf8)) == [["--on", "message=echo \"a b\" # c"]])
    #expect(try read(Array("answer \"a\" \"b\"".utf8)) == [["--answer", "\"a\" \"b\""]])
    #expect(try read(Array("tag \"note=a #1\"".utf8)) == [["--tag", "note=a #1"]])
  }

  @Test("quotes may enclose a tag's value, and a word may contain an apostrophe")
  func quotes() throws {
    #expect(try read(Array("tag role=\"web one\"".utf8)) == [["--tag", "role=web one"]])
    #expect(try read(Array("tag note='a #1'".utf8)) == [["--tag", "note=a #1"]])
    #expect(try read(Array("tag 'size=6\"'".utf8)) == [["--tag", "size=6\""]])
    #expect(try read(Array("tag role= web".utf8)) == [["--tag", "role=web"]])
    #expect(try read(Array("tag role = \" web\"".utf8)) == [["--tag", "role= web"]])
    #expect(try read(Array("tag by=O'Brien".utf8)) == [["--tag", "by=O'Brien"]])
  }

  @Test(
    "a faulty line is named, with what to do",
    arguments: [
      ("name a\ncolour red", "settings:2: unknown option \"--colour\""),
      ("nmae a", "settings:1: unknown option \"--nmae\"; did you mean --name?"),
      ("name a\n\nname b", "settings:3: --name is already set in line 1; keep one of them"),
      ("view 99", "settings:1: --view is \"99\"; it must be a whole number from 1 to 56"),
      ("name", "settings:1: --name needs a value; write --name NAME"),
      (
        "json yes",
        "settings:1: --json takes no value; remove \"yes\", or the whole line to switch it off"
      ),
      ("bind 127.0.0.1:1 # here", "give a comment a line of its own, or put the value in quotes"),
      ("config other", "settings:1: \"--config\" is not allowed in a file"),
      ("check", "settings:1: \"--check\" is not allowed in a file"),
      ("name \"web-1", "settings:1: --name is \"web-1, with an unmatched quote; quote the whole"),
      ("tag role=web\"one", "settings:1: --tag is role=web\"one, with an unmatched quote"),
      ("tag role='web", "settings:1: --tag is role='web, with an unmatched quote"),
      ("tag role=a\ntag role=b", "settings:2: --tag role is already set in line 1; keep one of them"),
      ("zzz", "settings:1: unknown option \"--zzz\"; 'grapevine agent --help' lists all options"),
      ("name a\u{1}b", "settings:1: the line has the control character 0x1; write it again"),
    ])
  func faults(text: String, expected: String) {
    #expect(fault(Array(text.utf8)).contains(expected), "\(fault(Array(text.utf8)))")
  }

  @Test("text in Latin-1 is refused with the cause")
  func latin() {
    let text = Array("name web\nname K".utf8) + [0xf6] + Array("ln".utf8)
    #expect(
      fault(text).hasSuffix("which is neither UTF-8 nor UTF-16 with a byte order mark: save it as UTF-8"))
  }

  @Test("an error that only all options together show names its line too, and the command line wins")
  func together() throws {
    let path = try directory.write("# web\ntag role\nbind nowhere\n", to: "settings")
    let end = try RunningProgram(["agent", "--config", path, "--check"]).finish()
    #expect(end.code == 64 && end.error.contains("\(path):"), "\(end.error)")
    try directory.write("name web-1\nbind 192.0.2.1:1\n", to: "settings")
    let check = try RunningProgram(["agent", "--config", path, "--check", "--bind", "127.0.0.1:0"]).finish()
    #expect(
      check.code == 0 && check.output.contains("web-1") && !check.output.contains("192.0.2.1"), "\(check)")
  }

  @Test(
    "a tag of the command line overrides that in the file, and a later file an earlier one")
  func tags() throws {
    let first = try directory.write("tag role=web\ntag zone=a\n", to: "first")
    let second = try directory.write("tag zone=b\n", to: "second")
    let list = ["--config", first, "--config", second, "--tag", "role=db"]
    let line = try SettingsFile.joined(try SettingsFile.lines(namedIn: list), list)
    #expect(try AgentCommand.table.parse(line)?.list("--tag") == ["zone=b", "role=db"])
  }

  @Test("the name may be that of the machine")
  func hostName() throws {
    let path = try directory.write("name $HOSTNAME\nbind 127.0.0.1:0\n", to: "settings")
    let check = try RunningProgram(["agent", "--config", path, "--check"]).finish()
    let name = try RunningProgram(["-n"], program: URL(filePath: "/usr/bin/uname")).finish().output
    #expect(check.code == 0 && check.output.contains(name.trimmingCharacters(in: .newlines)), "\(check)")
  }

  @Test(
    "--check reports what the agent would do and changes nothing, or names all that keeps it from starting")
  func check() throws {
    #expect(try RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
    let text =
      "bind 127.0.0.1:0\nkeys \(directory.file("keys"))\ndata \(directory.file("data"))\njoin 127.0.0.1:9\n"
    let path = try directory.write(text, to: "settings")
    let right = try RunningProgram(["agent", "--config", path, "--check"]).finish()
    #expect(
      right.code == 0 && right.output.contains("encrypts traffic") && right.output.contains("127.0.0.1:9"))
    #expect(directory.names == ["keys", "settings"])
    chmod(directory.file("keys"), 0o644)
    try directory.write("", to: "data")
    let wrong = try RunningProgram(["agent", "--config", path, "--check"]).finish()
    #expect(wrong.code == 64 && wrong.output.isEmpty, "\(wrong)")
    #expect(
      wrong.error.contains("chmod 600") && wrong.error.contains("data is not a directory"), "\(wrong.error)")
  }

  @Test("a key may be a credential that the service manager hands over")
  func credential() throws {
    #expect(try RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
    let path = try directory.write("bind 127.0.0.1:0\nkeys $CREDENTIALS_DIRECTORY/keys\n", to: "settings")
    let line = ["agent", "--config", path, "--check"]
    let service = try RunningProgram(line, environment: ["CREDENTIALS_DIRECTORY": directory.path]).finish()
    #expect(service.code == 0 && service.output.contains("encrypts traffic"), "\(service)")
    let shell = try RunningProgram(line).finish()
    #expect(shell.code == 0 && shell.output.contains("only the service itself can read"), "\(shell)")
    let agent = try RunningProgram(["agent", "--config", path]).finish()
    #expect(
      agent.code == 64 && agent.error.contains("\(path):2: --keys is")
        && agent.error.contains("LoadCredential="))
  }

  #if os(Linux)
    @Test(
      "a key that was mounted for the agent may be readable to others there, another file may not",
      .enabled(if: mayUnshare(), "it needs root, and the right to create mount namespaces"),
      arguments: [true, false])
    func mounted(isReadOnly: Bool) throws {
      #expect(try RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
      mkdir(directory.file("secret"), 0o755)
      let script = """
        cd \(directory.path) && mount -t tmpfs none secret && install -m 444 keys secret/keys &&
        mount -o remount,\(isReadOnly ? "ro" : "rw") secret &&
        exec \(RunningProgram.grapevine.path) agent --bind 127.0.0.1:0 --keys secret/keys --check
        """
      let check = try RunningProgram(["-m", "sh", "-c", script], program: URL(filePath: "/usr/bin/unshare"))
        .finish()
      #expect(check.code == (isReadOnly ? 0 : 64), "\(check)")
    }
  #endif

  @Test(
    "root is advised to check as the user of the agent",
    .enabled(if: geteuid() == 0, "only root can give files away"))
  func otherUser() throws {
    #expect(try RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
    chown(directory.file("keys"), 65_534, 65_534)
    let line = ["agent", "--bind", "127.0.0.1:0", "--keys", directory.file("keys"), "--check"]
    let check = try RunningProgram(line).finish()
    #expect(check.code == 64 && check.error.contains("runuser -u nobody --"), "\(check)")
    #expect(!check.error.contains("chown"))
  }

  @Test("a fault that stays ends a start from a file with the code that keeps a service from trying again")
  func lasting() throws {
    let path = try directory.write(
      "bind 127.0.0.1:0\ncontrol none\nkeys \(directory.file("none"))\n", to: "settings")
    let end = try RunningProgram(["agent", "--config", path]).finish()
    #expect(
      end.code == 64 && end.error.contains("Z error \(directory.file("none")) cannot be opened"))
    let line = ["agent", "--bind", "127.0.0.1:0", "--control", "none", "--keys", directory.file("none")]
    #expect(try RunningProgram(line).finish().code == 1)
    let holder = try RunningProgram(["agent", "--bind", "127.0.0.1:0", "--control", "none"])
    let address = try #require(holder.line(with: "listening on")?.split(separator: " ").last.map(String.init))
    try directory.write("bind \(address)\ncontrol none\n", to: "settings")
    let second = try RunningProgram(["agent", "--config", path]).finish()
    #expect(second.code == 64 && second.error.contains("\(address) is in use"), "\(second)")
    _ = holder.terminate()
  }

  @Test("so does a name that another member has")
  func takenName() throws {
    func agent(_ more: String) throws -> RunningProgram {
      let path = try directory.write(
        "bind 127.0.0.1:0\ncontrol none\nname web\njson\n" + more, to: "settings")
      return try RunningProgram(["agent", "--config", path])
    }
    let first = try agent("")
    let agents = [first, try agent("join \(try first.address())\n")]
    // Chance decides which one of two that live keeps it.
    let limit = ContinuousClock.now + .seconds(60)
    while agents.allSatisfy(\.process.isRunning), ContinuousClock.now < limit { usleep(20_000) }
    let loser = try #require(agents.first { !$0.process.isRunning })
    let end = loser.finish()
    #expect(end.code == 64 && end.error.contains("already uses the name \"web\""), "\(end)")
  }

  #if os(Linux)
    @Test("the journal gets a fault of the settings as an error")
    func journal() throws {
      let path = try directory.write("colour red\n", to: "settings")
      // systemd.exec(5), JOURNAL_STREAM: the device and the inode of standard error.
      let script = """
        export JOURNAL_STREAM=$(stat -Lc %d:%i /proc/self/fd/2)
        exec "$0" agent --config \(path)
        """
      let end = try RunningProgram(
        ["-c", script, RunningProgram.grapevine.path], program: URL(filePath: "/bin/sh")
      ).finish()
      #expect(
        end.code == 64 && end.error.hasPrefix("<3>grapevine agent: \(path):1: unknown option"), "\(end)")
    }
  #endif
}
