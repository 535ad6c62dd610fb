// The scripts of the Debian package, run on a folder without dpkg.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@Suite("The Debian package and its service", .timeLimit(.minutes(5)))
struct PackageTests {
  /// The machine's root.
  let root: TemporaryDirectory

  init() throws {
    root = try TemporaryDirectory()
    for folder in ["bin", "etc/grapevine", "usr/share/grapevine", "var/lib/grapevine"] {
      try FileManager.default.createDirectory(atPath: root.file(folder), withIntermediateDirectories: true)
    }
    // Nothing of the scripts reaches the machine of the tests.
    for name in ["adduser", "systemctl", "deb-systemd-invoke"] {
      try root.write("#!/bin/sh\n", to: "bin/\(name)", mode: 0o755)
    }
    try root.write("bind 0.0.0.0:7946\n", to: "usr/share/grapevine/agent.conf")
  }

  private func run(_ script: String, _ arguments: String...) throws {
    let file = Repository.root.appending(path: "Debian/\(script)").path
    let path = "\(root.file("bin")):/usr/bin:/bin"
    let end = try RunningProgram(
      [file] + arguments, environment: ["DPKG_ROOT": root.path, "PATH": path],
      program: URL(filePath: "/bin/sh")
    ).finish()
    try #require(end.code == 0, "\(end)")
  }

  @Test("it creates the settings once, leaves them to people, and removes them with the rest")
  func settings() throws {
    let settings = "etc/grapevine/agent.conf"
    try run("postinst", "configure", "")
    #expect(try root.text(settings) == "bind 0.0.0.0:7946\n")
    try root.write("bind 0.0.0.0:1\n", to: settings)
    try run("postinst", "configure", "")
    try run("postinst", "configure", "0.1.0")
    try run("postrm", "upgrade", "0.3.0")
    try run("postrm", "remove")
    #expect(try root.text(settings) == "bind 0.0.0.0:1\n")
    try run("postrm", "purge")
    #expect(access(root.file(settings), F_OK) != 0 && access(root.file("var/lib/grapevine"), F_OK) != 0)
  }

  @Test("an upgrade does not wait until the agent is a member again")
  func upgrade() throws {
    mkfifo(root.file("joined"), 0o600)
    try FileManager.default.createDirectory(
      atPath: root.file("run/systemd/system"), withIntermediateDirectories: true)
    let start = "#!/bin/sh\necho \"$@\" >\(root.file("asked"))\nread -r word <\(root.file("joined"))\n"
    try root.write(start, to: "bin/deb-systemd-invoke", mode: 0o755)
    try run("postinst", "configure", "0.2.0")
    #expect(blockUntil { (try? root.text("asked")) == "restart grapevine.service\n" })
    // The script of the test ends.
    try Data("now\n".utf8).write(to: URL(filePath: root.file("joined")))
  }

  @Test("the service stays down after wrong settings, a missing library and a user that does not exist")
  func statuses() throws {
    let unit = try String(
      contentsOf: Repository.root.appending(path: "Debian/grapevine.service"), encoding: .utf8)
    let statuses = unit.matches(of: /(?m)^RestartPreventExitStatus=(.*)$/).flatMap {
      $0.1.split(separator: " ")
    }
    // systemd.exec(5): 217 is EXIT_USER, 204 EXIT_MEMORY.
    #expect(Set(statuses).isSuperset(of: ["\(ExitCode.usage)", "127", "217"]) && !statuses.contains("204"))
  }

  @Test("the manual refers to the pages that are installed, and to no others", arguments: [[], ["web"]])
  func manual(programs: [String]) throws {
    let script = Repository.root.appending(path: "Scripts/install-help").path
    let line = [script, RunningProgram.grapevine.path, root.file("share")] + programs
    #expect(try RunningProgram(line, program: URL(filePath: "/bin/sh")).finish().code == 0)
    let overview = try root.text("share/man/man1/grapevine.1").replacing("\\-", with: "-")
    let named = overview.matches(of: /(grapevine-[a-z-]+)\(1\)/).map { "\($0.1).1" }
    let pages = try FileManager.default.contentsOfDirectory(atPath: root.file("share/man/man1"))
    #expect(Set(named + ["grapevine.1"]) == Set(pages) && overview.contains("grapevine simulate"))
    #expect(pages.contains("grapevine-web.1") == !programs.isEmpty)
  }

  /// The packages that `make` gets for a target.
  private func needs(_ arguments: String...) throws -> String {
    // The `ONLY` of the `make` that runs this test must not reach this `make`.
    let line = ["-u", "ONLY", "-u", "MAKEFLAGS", "-C", Repository.root.path, "make", "--dry-run"] + arguments
    let plan = try RunningProgram(line, program: URL(filePath: "/usr/bin/env")).finish().output
    return plan.split(separator: "\n").filter { $0.contains("Scripts/need") }.joined(separator: " ")
  }

  @Test("a target of make installs only the libraries that it needs", arguments: ["run", "test", "test-all"])
  func libraries(target: String) throws {
    let needs = try needs(target)
    #expect(needs.contains("libsodium-dev"))
    for library in ["libmicrohttpd-dev", "libzmq3-dev", "libczmq4", "chromium", "clojure"] {
      #expect(needs.contains(library) == (target == "test-all"), "\(library)")
    }
  }

  @Test("the installation of one part includes only its libraries")
  func parts() throws {
    let libraries = ["libsodium-dev", "libmicrohttpd-dev", "libzmq3-dev"]
    for (part, own) in [
      ("grapevine", [libraries[0]]), ("grapevine-web", [libraries[1]]), ("grapevine-simulate", []),
      ("grapevine-zgossip", [libraries[0], libraries[2]]), ("libpittacus", []),
    ] {
      let needs = try needs("install", "PARTS=\(part)")
      #expect(libraries.filter(needs.contains) == own, "\(part): \(needs)")
    }
  }
}
