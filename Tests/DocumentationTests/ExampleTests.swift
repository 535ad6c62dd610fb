// The example programs must do as their page shows.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  /// An example program in a process of its own. Its lines come at once, as in a terminal.
  private struct Example {
    private static let page = Page.all.first { $0.path == "Examples/README.md" }?.text ?? ""

    let program: RunningProgram

    /// - Parameter mount: The arguments of a mount that only this program sees, as in a container.
    init(_ name: String, _ arguments: String..., environment: [String: String] = [:], mount: String? = nil)
      throws
    {
      let path = RunningProgram.grapevine.deletingLastPathComponent().appending(path: name).path
      let container =
        mount.map { ["unshare", "--mount", "sh", "-c", "mount \($0) && exec \"$@\"", "-"] } ?? []
      program = try RunningProgram(
        container + ["stdbuf", "-oL", path] + arguments, environment: environment,
        program: URL(filePath: "/usr/bin/env"))
    }

    /// Reads the address from the line that says how others join.
    func address() throws -> String {
      let line = try #require(program.line(with: "Others join with: "))
      return try #require(line.split(separator: " ").last.map(String.init))
    }

    /// Reads until a line comes, which the page must show.
    func shows(_ line: String) {
      #expect(Self.page.contains("\n\(line)\n"), "the page does not show '\(line)'")
      #expect(program.line(with: line) == line)
    }

    func type(_ line: String) { program.say(line + "\n") }

    /// Ends it as control-D does.
    func end() {
      program.sayNoMore()
      #expect(program.finish().code == 0)
    }
  }

  @Suite("Documentation: examples", .serialized)
  struct ExampleTests {
    @Test("Hello is the program of README, and prints what that says")
    func hello() throws {
      let readme = try #require(Page.all.first { $0.path == "README.md" })
      let source = Repository.root.appending(path: "Examples/Hello/main.swift")
      let sample = try #require(readme.samples.first).code.joined(separator: "\n") + "\n"
      #expect(try String(contentsOf: source, encoding: .utf8) == sample)
      let (output, _, code) = try Example("Hello").program.finish()
      #expect(code == 0)
      let isShown = readme.text.contains("$ .build/release/Hello\n\(output)```")
      #expect(isShown, "README does not show what Hello prints: \(output)")
    }

    @Test("a chat: lines reach the others, and members are seen to come and go")
    func chat() throws {
      let ann = try Example("Chat", "ann")
      let bob = try Example("Chat", "bob", try ann.address())
      ann.shows("* bob joined")
      _ = try bob.address()
      bob.type("is anybody here?")
      ann.shows("bob: is anybody here?")
      ann.type("me")
      bob.shows("ann: me")
      bob.end()
      ann.shows("* bob left")
      ann.end()
    }

    @Test("services vanish when their programs leave or are killed")
    func services() throws {
      let web = try Example("Services", "web", "10.0.0.4:80")
      let address = try web.address()
      web.shows("service/web/10.0.0.4:80 is up")
      for isKilled in [false, true] {
        let mail = try Example("Services", "mail", "10.0.0.5:25", address)
        web.shows("service/mail/10.0.0.5:25 is up")
        if isKilled { mail.program.send(SIGKILL) } else { mail.end() }
        web.shows("service/mail/10.0.0.5:25 is gone")
      }
      web.end()
    }

    @Test("a server logs, and leaves in order at SIGTERM")
    func server() throws {
      let first = try Example("CacheServer", "one")
      let second = try Example("CacheServer", "two", try first.address())
      first.shows("two invalidates prices")
      #expect(second.program.terminate().code == 0)
      #expect(first.program.line(with: "info: member left: two at ") != nil)
      #expect(first.program.terminate().output.hasSuffix("info: ended\n"))
    }

    @Test("the jobs of a worker that is killed go to another one")
    func workers() throws {
      let doomed = try Example("Workers", "work")
      let address = try doomed.address()
      let client = try Example("Workers", "submit", "2", address)
      #expect(doomed.program.line(with: "working on ") != nil)
      doomed.program.send(SIGKILL)
      let other = try Example("Workers", "work", try client.address())
      // On a busy machine the jobs may be done before the signal; then this worker finds no cluster.
      defer { other.program.send(SIGKILL) }
      client.shows("the sum of 2 squares is 5")
      #expect(client.program.finish().code == 0)
    }

    @Test("rooms keep their numbers, and the job finds a new member, when a member leaves")
    func rooms() throws {
      let folder = try TemporaryDirectory()
      defer { folder.remove() }
      let file = ["ROOMS_FILE": folder.file("rooms.sqlite")]
      let ann = try Example("Rooms", "ann", environment: file)
      let address = try ann.address()
      ann.shows("the nightly job runs here")
      ann.type("lobby hello")
      ann.shows("lobby #1 ann: hello")
      let stranger = try Example(
        "Rooms", "eve", address, environment: ["ROOMS_FILE": folder.file("other.sqlite")])
      let (output, _, code) = stranger.program.finish()
      #expect(code == 1 && output.contains("another store"))
      let bob = try Example("Rooms", "bob", address, environment: file)
      ann.shows("bob is online")
      ann.end()
      bob.shows("the nightly job runs here")
      bob.type("lobby anybody?")
      bob.shows("lobby #2 bob: anybody?")
      bob.end()
    }

    @Test(
      .enabled(if: PostgresServer.isUnpacked, "PostgreSQL is not unpacked: make test-tools"),
      arguments: [false, true])
    func `an auction closes after its only member was killed`(isPostgres: Bool) throws {
      let (folder, server) = (try TemporaryDirectory(), isPostgres ? try PostgresServer() : nil)
      defer { server?.stop() }
      defer { folder.remove() }
      let store = server.map { ["AUCTIONS_POSTGRES": $0.address] } ?? ["AUCTIONS_FILE": folder.file("lots")]
      let ann = try Example("Auctions", "ann", environment: store)
      ann.type("vase 20")
      ann.shows("you lead")
      ann.program.send(SIGKILL)
      let bob = try Example("Auctions", "bob", environment: store)
      bob.shows("vase sold to ann for 20")
      bob.end()
    }

    @Test(.enabled(if: PostgresServer.isUnpacked, "PostgreSQL is not unpacked: make test-tools"))
    func `auctions that have their deadline in the alarm alone close at that time`() throws {
      let server = try PostgresServer()
      defer { server.stop() }
      let bob = try Example("Auctions", "bob", environment: ["AUCTIONS_POSTGRES": server.address])
      _ = try bob.address()
      try server.query(
        """
        INSERT INTO states (role, name, value, alarm) SELECT 'entities/auctions', name, '{"price":20,"bidder":"ann","isClosed":false}', alarm
        FROM (VALUES ('vase', now()), ('lamp', '2100-01-01')) lots(name, alarm)
        """)
      bob.shows("vase sold to ann for 20")
      bob.type("lamp 30")
      bob.shows("you lead")
      #expect(try server.query("SELECT alarm = '2100-01-01' FROM states WHERE name = 'lamp'") == ["t"])
      bob.end()
    }

    @Test(.enabled(if: mayUnshare(), "mounts need root"), arguments: [false, true])
    func `a file that is mounted alone or in an image serves one container`(isImage: Bool) throws {
      let folder = try TemporaryDirectory()
      defer { folder.remove() }
      for name in ["image", "ann", "bob"] {
        try FileManager.default.createDirectory(atPath: folder.file(name), withIntermediateDirectories: true)
      }
      try Example("Auctions", "builder", environment: ["AUCTIONS_FILE": folder.file("image/lots")]).end()
      func container(_ name: String) throws -> (environment: [String: String], mount: String) {
        let (file, root) = (try folder.write("", to: name + "/lots"), folder.file(name))
        let layers = "lowerdir=\(folder.file("image")),upperdir=\(root)/u,workdir=\(root)/w"
        let overlay =
          "-t tmpfs none \(root) && mkdir \(root)/u \(root)/w && mount -t overlay -o \(layers) none \(root)"
        return (["AUCTIONS_FILE": file], isImage ? overlay : "--bind \(folder.file("image/lots")) \(file)")
      }
      let (first, second, remedy) = (
        try container("ann"), try container("bob"), isImage ? "in a mounted folder" : "mount the whole folder"
      )
      let ann = try Example("Auctions", "ann", environment: first.environment, mount: first.mount)
      let bob = try Example(
        "Auctions", "bob", try ann.address(), environment: second.environment, mount: second.mount)
      bob.program.sayNoMore()
      let (output, _, code) = bob.program.finish()
      #expect(code == 1 && output.contains(remedy), "\(output)")
      #expect(ann.program.line(with: remedy)?.hasPrefix("notice:") == true)
      ann.type("vase 20")
      ann.shows("you lead")
      ann.end()
    }

    @Test("settings that one member changes count everywhere, and newcomers have them")
    func settings() throws {
      let first = try Example("Settings")
      let address = try first.address()
      first.shows("log=info workers=4")
      first.type("workers=8")
      first.shows("log=info workers=8")
      let second = try Example("Settings", address)
      second.shows("log=info workers=8")
      second.type("log=debug")
      second.shows("log=debug workers=8")
      first.shows("log=debug workers=8")
      second.type("log")
      first.shows("log=info workers=8")
      second.end()
      first.end()
    }
  }
#endif
