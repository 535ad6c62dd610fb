// The scripts that install packages and run checks, with stand-ins for the programs that would change the machine.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  /// A folder in which scripts run, and whose `bin` comes first on their path.
  struct Workshop {
    let folder: TemporaryDirectory

    init() throws {
      folder = try TemporaryDirectory()
      for name in ["bin", "installed", "checkout/Scripts"] {
        try FileManager.default.createDirectory(atPath: folder.file(name), withIntermediateDirectories: true)
      }
    }

    func standIn(_ name: String, _ script: String) throws {
      try folder.write("#!/bin/sh\n\(script)\n", to: "bin/\(name)", mode: 0o755)
    }

    /// Runs a line of the shell, in which `$scripts` is the repository's folder of scripts.
    @discardableResult
    func run(_ line: String) throws -> (output: String, error: String, code: Int32) {
      let environment = [
        "PATH": folder.file("bin") + ":/usr/bin:/bin", "work": folder.path, "MAKEFLAGS": "",
        "scripts": Repository.root.appending(path: "Scripts").path,
      ]
      return try RunningProgram(
        ["-c", "cd \"$work\" && \(line)"], environment: environment, program: URL(filePath: "/bin/sh")
      ).finish()
    }
  }

  @Suite("Scripts: Debian packages", .timeLimit(.minutes(5)))
  struct PackageScriptTests {
    private let shop: Workshop

    /// The archive has every package but `absent`. The newest `tls-dev` and `lone-dev` upgrade their libraries, and only
    /// `tls-dev` also exists in the library's installed version.
    init() throws {
      shop = try Workshop()
      try shop.standIn("id", "echo 0")
      try shop.standIn(
        "dpkg",
        """
        if [ "$1" = -x ]; then touch "$2.content"; exit; fi
        test -e "$work/installed/$2" && echo "Status: install ok installed"
        """)
      try shop.standIn(
        "apt-get",
        """
        echo "$*" >>"$work/calls"
        case " $* " in *" absent "* | *" lone-dev=3 "*) exit 100 ;; esac
        case "$*" in
          download*) touch "$2_1_all.deb" ;;
          *--simulate*)
            case "$*" in
              *tls-dev=1*) echo "Inst tls-dev (1 Debian [all])" ;;
              *tls-dev*) echo "Inst tls [1] (2 Debian [all]) []"; echo "Inst tls-dev (2 Debian [all])" ;;
            esac
            case "$*" in *lone-dev*) echo "Inst lone [3] (4 Debian [all])"; echo "Inst lone-dev (4 Debian [all])" ;; esac ;;
          install*) for word; do case $word in install | -*) ;; *) touch "$work/installed/$word" ;; esac; done ;;
        esac
        """)
    }

    private func installed() throws -> [String] {
      try FileManager.default.contentsOfDirectory(atPath: shop.folder.file("installed")).sorted()
    }

    @Test("a package that cannot be installed is named, and does not keep the others out")
    func absent() throws {
      let end = try shop.run(#""$scripts/need" first absent last"#)
      #expect(end.code == 1 && end.error == "Could not install: absent\n", "\(end)")
      #expect(try installed() == ["first", "last"])
    }

    @Test("packages that are installed cause no call of apt-get")
    func present() throws {
      let end = try shop.run(#"touch installed/first && "$scripts/need" first"#)
      #expect(end.code == 0 && end.output.isEmpty && !shop.folder.names.contains("calls"), "\(end)")
    }

    @Test("a package comes in the version that needs no upgrade, where the archive has one")
    func versions() throws {
      #expect(try shop.run(#""$scripts/need" tls-dev lone-dev"#).code == 0)
      #expect(try installed() == ["lone-dev", "tls-dev", "tls-dev=1"])
    }

    @Test("a package that cannot be fetched does not keep others from being unpacked, each once")
    func unpack() throws {
      let line = #""$scripts/unpack" folder first absent last"#
      let end = try shop.run("\(line); \(line)")
      #expect(end.code == 1 && end.error.hasSuffix("Could not unpack: absent\n"), "\(end)")
      #expect(try shop.run("ls folder/*.deb*").output.matches(of: #/(\w+)_1/#).map(\.1) == ["first", "last"])
      #expect(try shop.folder.text("calls").ranges(of: "download first").count == 1)
    }
  }

  @Suite("Scripts: checks", .timeLimit(.minutes(5)))
  struct CheckScriptTests {
    private static let hasGit = access("/usr/bin/git", X_OK) == 0
    private let shop: Workshop

    init() throws { shop = try Workshop() }

    @Test("skipped tests are listed below their reasons")
    func skipped() throws {
      try shop.folder.write(
        """
        ➜ Suite "all" skipped: "no root"
        ➜ Test "one" skipped: "no root"
        ✔ Test "it is not skipped." passed after 0.001 seconds.
        ➜ Test two() skipped.
        ➜ Test "three" skipped: "no root"

        """, to: "log")
      let expected = "Skipped (no root):\n  \"one\"\n  \"three\"\nSkipped (no reason was given):\n  two()\n"
      #expect(try shop.run(#""$scripts/skipped-tests" log"#).output == expected)
    }

    /// Runs `make-each` on targets of which `waits` ends only after `later` has run.
    private func makeEach(_ steps: String) throws -> (output: String, error: String, code: Int32) {
      // Other tests leave no processor idle.
      try shop.standIn("chrt", #"shift 2; exec "$@""#)
      try shop.folder.write(
        """
        waits:
        \t@timeout 120 sh -c 'until test -e done; do sleep 0.1; done' && echo waited
        later:
        \t@echo later; touch done
        fails:
        \t@exit 1

        """, to: "checkout/Makefile")
      return try shop.run(#"cd checkout && cp "$scripts/make-each" Scripts && Scripts/make-each "# + steps)
    }

    @Test("a step with & runs beside later ones, and its output comes after theirs")
    func beside() throws {
      let end = try makeEach("'& waits' later")
      let expected = #/later\nwaited\nmake waits: passed after \d+ s\nmake later: passed after \d+ s\n/#
      #expect(end.code == 0 && end.output.wholeMatch(of: expected) != nil, "\(end)")
    }

    @Test("a step that fails fails the whole, and the others still run", arguments: ["fails", "'& fails'"])
    func fails(step: String) throws {
      let end = try makeEach("\(step) later")
      #expect(end.code == 1 && end.output.contains("make fails: FAILED"), "\(end)")
      #expect(end.output.contains("make later: passed"), "\(end)")
    }

    @Test("check-long runs each target of `make help-all`, or says why not")
    func complete() throws {
      func targets(_ line: String) throws -> [Substring] {
        try shop.run(line).output.matches(of: #/(?m)^ *make ([a-z0-9-]+)/#).map(\.1).sorted()
      }
      let listed = try targets(#"make -s -C "$scripts/.." help-all"#)
      #expect(try listed.count > 30 && targets(#""$scripts/check-long" --list"#) == listed)
    }

    /// Makes a repository with a changed and a new file, whose targets note their names in `ran`.
    private func makeCheckout() throws {
      try shop.standIn("id", "echo 1000")
      try shop.folder.write(
        """
        note = echo $@ $(DESTDIR) >>$$work/ran
        help-all:
        \t@printf '  make %s\\n' clean format 'wall (Linux, as root)' novel install release check-long
        novel:
        \t$(note); test -e new && grep -q changed file && test -z "$$BROKEN"
        format:
        \t$(note); echo formatted >file
        install:
        \t$(note)
        release:
        \t$(note); Scripts/release
        clean:
        \t$(note); rm -rf .build

        """, to: "checkout/Makefile")
      try shop.folder.write("#!/bin/sh\necho 1.0.0\n", to: "checkout/Scripts/version", mode: 0o755)
      let end = try shop.run(
        """
        cd checkout && cp "$scripts/check-long" "$scripts/make-each" "$scripts/release" Scripts &&
        echo .build/ >.gitignore && echo '## [Unreleased]' >CHANGELOG.md && echo old >file && mkdir .build &&
        git init -q && git add -A && git -c user.name=a -c user.email=a@b.example -c commit.gpgSign=false commit -qm a &&
        echo changed >file && touch new .build/mine
        """)
      try #require(end.code == 0, "\(end)")
    }

    @Test(
      "check-long runs a new target on uncommitted files, and changes neither files nor tags",
      .enabled(if: hasGit, "there is no Git: apt-get install git"))
    func harmless() throws {
      try makeCheckout()
      let state =
        "cd checkout && git status --porcelain && git show-ref && cat file CHANGELOG.md && ls .build"
      let before = try shop.run(state).output
      let end = try shop.run("checkout/Scripts/check-long")
      #expect(end.code == 0 && end.output.contains("make wall: left out, since it needs root"), "\(end)")
      #expect(try shop.folder.text("ran") == "release\nnovel\ninstall .build/installed\nformat\nclean\n")
      #expect(try shop.run(state).output == before)
    }

    @Test(
      "after a failure, check-long runs the other targets and keeps its copy",
      .enabled(if: hasGit, "there is no Git: apt-get install git"))
    func failure() throws {
      try makeCheckout()
      let end = try shop.run("BROKEN=1 checkout/Scripts/check-long")
      #expect(end.code == 1 && end.output.contains("make novel: FAILED"), "\(end)")
      #expect(try shop.folder.text("checkout/.build/check-long/grapevine/file") == "formatted\n")
    }
  }
#endif

@Suite("Tidy: targets and scripts")
struct TargetTests {
  private let files = TidyTests.files
  private var makefiles: [File] { files.filter { $0.path == "Makefile" || $0.path.hasPrefix("Make/") } }

  @Test("each target and script that the manual names exists")
  func named() {
    let makefile = makefiles.map(\.text).joined()
    for page in files where page.path.hasSuffix(".md") && page.path != "CHANGELOG.md" {
      // Commands are in backticks, behind a prompt, or at the start of a line in a block.
      let blocks = page.text.components(separatedBy: "```").enumerated().filter { $0.offset % 2 == 1 }
      let targets =
        page.text.matches(of: #/`make ([a-z0-9-]+)/#).map(\.1)
        + blocks.flatMap { $0.element.matches(of: #/\n(?:\$ )?make ([a-z0-9-]+)/#).map(\.1) }
      for target in targets { #expect(makefile.contains("\n\(target):"), "\(page.path): make \(target)") }
      for script in page.text.matches(of: #/Scripts/[a-z-]+(?:\.txt)?/#).map(\.output) {
        #expect(files.contains { $0.path == script }, "\(page.path): \(script)")
      }
    }
  }

  @Test("each script is run by the Makefile, by continuous integration or by another script")
  func used() {
    let scripts = files.filter { $0.path.hasPrefix("Scripts/") }
    let callers = (scripts + makefiles + files.filter { $0.path == ".ci/run" }).map { file in
      (path: file.path, lines: lines(of: file.text).filter { !$0.hasPrefix("#") })
    }
    for script in scripts {
      let isUsed = callers.contains {
        $0.path != script.path && $0.lines.contains { $0.contains(script.path) }
      }
      #expect(isUsed, "\(script.path)")
    }
  }
}
