// Changes of keys that one member asks of others.

import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineSecurity

@Suite("Changes of keys for all members")
struct SharedKeyChangeTests {
  /// Keys of a member, all from the same key.
  private func keys(_ secret: UInt8, _ more: UInt8...) throws -> ClusterKeys {
    var keyring = try Keyring()
    for byte in [secret] + more { try keyring.install(try key(byte)) }
    return try ClusterKeys(keyring: keyring)
  }

  private func key(_ byte: UInt8) throws -> ClusterKey {
    let bytes = [UInt8](repeating: byte, count: ClusterKey.length)
    return try ClusterKey(bytes: bytes.rawSpan)
  }

  @Test("a new key travels sealed, is installed once, and then used")
  func install() throws {
    let (asker, member, run) = (try keys(1, 2), try keys(1), MemberID(7))
    let new = try key(2).id
    let frame = try asker.seal(.install([new]), by: run)
    let secret = [UInt8](repeating: 2, count: 8)
    #expect(!frame.indices.contains { frame[$0...].starts(with: secret) })
    var sealers: [MemberID] = []
    func isNew(_ sealer: MemberID) -> Bool {
      defer { sealers.append(sealer) }
      return !sealers.contains(sealer)
    }
    try member.carryOut(frame, of: run, isNew: isNew)
    #expect(member.ids.contains(new))
    try member.carryOut(try asker.seal(.use(new), by: run), of: run, isNew: isNew)
    #expect(member.sealing == new)
    // A change that was carried out once does not count again.
    #expect(throws: SecurityError.self) { try member.carryOut(frame, of: run, isNew: isNew) }
  }

  @Test("only a member's request is applied, in its own name and unchanged")
  func strangers() throws {
    let (asker, member, run) = (try keys(1, 2), try keys(1), MemberID(7))
    let new = try key(2).id
    let frame = try asker.seal(.install([new]), by: run)
    #expect(throws: SecurityError.self) { try member.carryOut(frame, of: MemberID(8)) { _ in true } }
    #expect(throws: SecurityError.self) { try keys(3).carryOut(frame, of: run) { _ in true } }
    for index in frame.indices {
      var changed = frame
      changed[index] ^= 1
      #expect(throws: SecurityError.self) { try member.carryOut(changed, of: run) { _ in true } }
    }
    for length in [0, 1, 20] {
      #expect(throws: SecurityError.self) {
        try member.carryOut(Array(frame.prefix(length)), of: run) { _ in true }
      }
    }
    #expect(member.ids.count == 1)
    // A plain change is none, also where plain datagrams are accepted.
    member.policy = .sendPlain
    #expect(throws: SecurityError.self) { try member.carryOut([1, 2, 3], of: run) { _ in true } }
  }
}
