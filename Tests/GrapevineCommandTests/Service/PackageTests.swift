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
    let end = try attempt(script, arguments)
    try #require(end.code == 0, "\(end)")
  }

  private func attempt(_ script: String, _ arguments: [String]) throws -> (code: Int32, error: String) {
    let file = Repository.root.appending(path: "Debian/\(script)").path
    let path = "\(root.file("bin")):/usr/bin:/bin"
    let end = try RunningProgram(
      [file] + arguments, environment: ["DPKG_ROOT": root.path, "PATH": path],
      program: URL(filePath: "/bin/sh")
    ).finish()
    return (end.code, end.error)
  }

  /// Returns the error with which the package refuses an upgrade of a service; empty if it accepts the upgrade.
  private func refusal(
    _ settings: [UInt8], options: String = "", environment: String = "", isInUse: Bool = true,
    from version: String = "0.9.0"
  ) throws -> String {
    try FileManager.default.createDirectory(
      atPath: root.file("run/systemd/system"), withIntermediateDirectories: true)
    try Data(settings).write(to: URL(filePath: root.file("etc/grapevine/agent.conf")))
    let command = "/usr/bin/grapevine agent --config /etc/grapevine/agent.conf\(options)"
    let systemctl = """
      #!/bin/sh
      case $2 in
        --property=ExecStart) echo 'ExecStart={ path=/usr/bin/grapevine ; argv[]=\(command) ; ignore_errors=no }' ;;
        --property=Environment) echo 'Environment=LIBDISPATCH_LOG=NO \(environment)' ;;
        *) \(isInUse) ;;
      esac
      """
    try root.write(systemctl, to: "bin/systemctl", mode: 0o755)
    let end = try attempt("preinst", ["upgrade", version])
    #expect((end.code == 0) == end.error.isEmpty, "\(end)")
    return end.error
  }

  private static let hasDpkg: ConditionTrait = .enabled(
    if: access("/usr/bin/dpkg", X_OK) == 0, "there is no dpkg")

  @Test(
    hasDpkg,
    arguments: [
      ("bind [::]:7946\n#keys file", "without a key"), ("data /var/lib/grapevine", "without a key"),
      ("bind 127.0.0.1:7946\njoin lan", "without a key"), ("bind eth0:7946", "without a key"),
      ("bind 127.0.0.1:7946\nadvertise 10.0.0.4:7946", "without a key"),
      ("keys file\nredis\non message:jobs=true", "redis-password"),
      ("keys file\nredis 127.0.0.1:6379\nanswer id", "redis-password"),
      ("keys file\non message:a,message:b=true", "one event"),
      ("keys file\non tuple:a/, failed=true", "one event"),
    ])
  func `an upgrade is refused if the new agent would refuse the settings`(settings: String, cause: String)
    throws
  {
    #expect(try refusal(Array(settings.utf8)).contains(cause))
    #expect(try refusal(Array(settings.utf8), isInUse: false) == "")
    #expect(try refusal(Array(settings.utf8), from: "0.10.0") == "")
  }

  @Test(
    hasDpkg,
    arguments: [
      "bind [::]:7946\nkeys file", " --keys = \"file\"\r\nplaintext send-plain\r\n",
      "bind [::]:7946\ninsecure",
      "bind '127.0.0.1:7946' \njoin localhost:7947\njoin [::1]:7948", "bind unix:/run/grapevine",
      "keys file\nredis\non failed=true", "keys file\nredis unix:redis\non message=true",
      "keys file\nredis\nredis-password file\non message=true",
    ])
  func `an upgrade accepts settings that the new agent accepts`(settings: String) throws {
    #expect(try refusal(Array(settings.utf8)) == "")
    #expect(try refusal(Array(try #require(settings.data(using: .utf16)))) == "")
  }

  @Test(hasDpkg) func `an upgrade accepts a key or an opt-out in the unit`() throws {
    let settings = Array("bind [::]:7946".utf8)
    #expect(try refusal(settings, options: " --keys=file") == "")
    #expect(try refusal(settings, environment: "GRAPEVINE_INSECURE=1") == "")
    #expect(try refusal(settings, environment: "GRAPEVINE_INSECURE=0") != "")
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
