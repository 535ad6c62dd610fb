import Foundation
import Grapevine
import GrapevineSecurity
import TestSupport
import Testing

@Suite("Keys from bytes", .timeLimit(.minutes(5)))
struct SecretBytesTests {
  private let secret = [UInt8](0..<32)

  @Test func `arrays, Data and spans give the key that the manual shows`() throws {
    let keys = [try ClusterKeys(secret: secret), try ClusterKeys(secret: Data(secret))]
    #expect(keys.map { $0.sealing?.description } == ["ff78c930", "ff78c930"])
    #expect(try ClusterKeys(secret: secret.rawSpan).sealing == keys[0].sealing)
  }

  @Test(arguments: [0, 31, 33])
  func `a secret of another length is refused with its length`(count: Int) {
    let error = #expect(throws: SecurityError.self) {
      try ClusterKeys(secret: [UInt8](repeating: 1, count: count))
    }
    #expect(error?.description.contains("32 bytes, not \(count)") == true)
  }

  @Test func `the error of join says that the contact has other keys`() async throws {
    let network = MemoryNetwork()
    let founder = try await GossipNode(.init(keys: ClusterKeys(secret: secret), network: network))
    try await founder.join()
    let stranger = try await GossipNode(
      .init(keys: ClusterKeys(secret: secret.reversed()), joinTimeout: .seconds(3), network: network))
    let error = await #expect(throws: JoinError.self) { try await stranger.join(founder.localEndpoint.text) }
    #expect(
      error?.description.contains("\(founder.localEndpoint) uses different keys than this member") == true)
  }
}
