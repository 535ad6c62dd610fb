// The house rules, checked on this repository.

import Foundation
import TestSupport
import Testing

@Suite("Tidy: this repository keeps its rules")
struct TidyTests {
  /// Every text file of the repository, without products of builds.
  static let files = textFiles(below: Repository.root)

  private static func textFiles(below root: URL) -> [File] {
    let ours = [".ci", ".github"]
    guard let walk = FileManager.default.enumerator(atPath: root.path) else { return [] }
    var files: [File] = []
    for case let path as String in walk {
      let name = path.split(separator: "/").last ?? ""
      if (name.hasPrefix(".") && !ours.contains(path)) || path == "out" {
        walk.skipDescendants()
      } else if let text = try? String(contentsOf: root.appending(path: path), encoding: .utf8) {
        files.append(File(path: path, text: text))
      }
    }
    return files.sorted { $0.path < $1.path }
  }

  @Test("the walk finds the package's own files")
  func walk() {
    let expected = ["Package.swift", "Makefile", ".ci/run", "Tests/TidyTests/TidyTests.swift"]
    #expect(Set(expected).subtracting(Self.files.map(\.path)) == [])
    #expect(Self.files.contains { $0.module == "GrapevineCore" })
  }

  @Test("every Swift file keeps the rule", arguments: swiftRules)
  func swiftFiles(rule: SwiftRule) {
    for file in Self.files where file.path.hasSuffix(".swift") { report(rule.check(file)) }
  }

  @Test("the library, its agent and the dialects use nothing of the laboratory")
  func laboratory() {
    let laboratory = Set(Self.files.filter { $0.path.hasPrefix("Laboratory/") }.compactMap(\.module))
    #expect(laboratory.count > 2)
    // C targets have a prefix that their folders lack.
    let names = laboratory.union(laboratory.map { "CGrapevine" + $0.dropFirst() })
    for file in Self.files where file.path.hasPrefix("Sources/") || file.path.hasPrefix("Dialects/") {
      guard file.path.hasSuffix(".swift") else { continue }
      #expect(names.isDisjoint(with: imports(in: file.code).map(\.module)), "\(file.path)")
    }
  }

  @Test("no file holds a leftover marker")
  func markers() {
    for file in Self.files { report(leftoverMarkers(file)) }
  }

  private func report(_ findings: [Finding]) {
    for finding in findings { Issue.record("\(finding)") }
  }
}
