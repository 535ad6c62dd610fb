// A local cache whose entries every other member can invalidate.

import GrapevineServer

struct Invalidate: GossipMessage { var key: String }

actor Cache {
  private(set) var values: [String: String]

  init(_ values: [String: String] = [:]) { self.values = values }

  /// Joins the cluster, and applies invalidations until the node leaves.
  func run(on node: GossipNode) async throws {
    let deliveries: GossipNode.Deliveries = node.deliveries()  // before the node joins
    async let running: Void = node.run()
    for await delivery in deliveries {
      switch delivery {
      case .message(let message):
        let key: String? = try? message.decode(Invalidate.self)?.key
        if let key { values[key] = nil } else { values = [:] }
        print(await node.members.label(of: message.sender), "invalidates", key ?? "everything")
      case .loss:
        values = [:]
        print("a lost message invalidates everything")
      }
    }
    try await running
  }
}
