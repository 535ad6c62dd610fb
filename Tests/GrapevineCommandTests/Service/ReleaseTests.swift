// One version for all that people get.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineCommand

@Suite("The version of a release")
struct ReleaseTests {
  /// The output of a command that runs in the repository.
  private func output(_ command: String...) throws -> String {
    let line = ["-C", Repository.root.path] + command
    return try RunningProgram(line, program: URL(filePath: "/usr/bin/env")).finish().output
  }

  @Test("commands, manual pages, packages and the library for C have the same one")
  func agreement() throws {
    let version = Release.version
    #expect(version.wholeMatch(of: /\d+\.\d+\.\d+/) != nil)
    #expect(try RunningProgram(["--version"]).finish().output == "grapevine \(version)\n")
    #expect(ManualPage(of: Command.all).text.contains("\"Grapevine \(version)\""))
    #expect(try output("Scripts/version") == version + "\n")
    #expect(try output("Scripts/pittacus-pc", "/usr").contains("\nVersion: \(version)\n"))
  }

  @Test("the changelog begins with it, or with what is unreleased since an earlier version")
  func changes() throws {
    let changes = try String(contentsOf: Repository.root.appending(path: "CHANGELOG.md"), encoding: .utf8)
    let sections = changes.matches(of: /\n## \[(.*?)\](.*)/).map { (name: String($0.1), rest: $0.2) }
    let released = sections.drop { $0.name == "Unreleased" }
    #expect(released.allSatisfy { $0.rest.wholeMatch(of: #/ - \d{4}-\d\d-\d\d/#) != nil })
    if released.count == sections.count { return #expect(sections.first?.name == Release.version) }
    #expect(released.first?.name.compare(Release.version, options: .numeric) == .orderedAscending)
  }

  @Test("a commit with a tag has that version")
  func tag() throws {
    let tags = try output("git", "tag", "--points-at", "HEAD").split(separator: "\n").filter {
      $0.hasPrefix("v")
    }
    #expect(tags.allSatisfy { $0 == "v\(Release.version)" }, "\(tags)")
  }
}
