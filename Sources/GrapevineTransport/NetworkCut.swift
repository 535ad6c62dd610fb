// Partitioning a network on purpose.

import GrapevineCore
import Synchronization

/// The endpoints from which a node receives nothing. They can change while it runs, to show how a cluster of
/// real processes recovers from a partition.
package final class NetworkCut: Sendable {
  private let list = Mutex<Set<Endpoint>>([])

  package init() {}

  /// The endpoints; any thread may replace them.
  package var endpoints: Set<Endpoint> {
    get { list.withLock { $0 } }
    set { list.withLock { $0 = newValue } }
  }
}
