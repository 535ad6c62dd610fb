// The state of an agent's keys across reloads and restarts.

import Foundation
import GrapevineConsole
import GrapevineSecurity
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

struct KeptKeysTests {
  private let directory: TemporaryDirectory

  init() throws { directory = try TemporaryDirectory() }

  private func draw(_ name: String) throws -> KeyID {
    #expect(try RunningProgram(["keygen", directory.file(name)]).finish().code == 0)
    return try #require(ClusterKeys(file: directory.file(name)).sealing)
  }

  @Test func `a step outlasts restarts until the options name another one`() throws {
    let first = KeptPolicy(given: .sendPlain, directory: directory.file(""))
    try first.write(.sealedOnly)
    #expect(try first.read() == .sealedOnly)
    let second = KeptPolicy(given: .sendSealed, directory: directory.file(""))
    #expect(try second.read() == .sendSealed)
    try second.write(.sendSealed)
    #expect(try first.read() == .sendPlain)
  }

  @Test func `a damaged step stops the start`() throws {
    try Data("{".utf8).write(to: URL(filePath: directory.file("plaintext")))
    #expect(throws: ControlFailure.self) {
      try KeptPolicy(given: .sendPlain, directory: directory.file("")).read()
    }
  }

  @Test func `keep retires all other keys, and no reload brings one back`() throws {
    let (_, _, new) = (try draw("keys"), try draw("spare"), try draw("new"))
    let old = try KeyFile.read(directory.file("keys"))
    let keys = try ClusterKeys(file: directory.file("keys"))
    for name in ["spare", "new"] { try keys.install(file: directory.file(name)) }
    #expect(try KeysChange(request: ["keep", "\(new)"]).apply(to: keys).names == ["\(new)"])
    try keys.reload()
    #expect(throws: SecurityError.self) { try keys.install(file: directory.file("spare")) }
    try KeyFile.write(old, to: directory.file("keys"))
    let error = #expect(throws: SecurityError.self) { try keys.reload() }
    #expect(error?.reason == .keyRetired && keys.ids == [new])
  }
}
