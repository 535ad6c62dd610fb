// What the last line of a read says about the agent's view of its cluster.

import Grapevine
import GrapevineConsole

/// Whether an answer is whole. It is taken before the answer's content.
struct ReadState: Sendable {
  let isReady: Bool
  let isCutOff: Bool
}

extension GossipNode {
  var readState: ReadState { ReadState(isReady: isReady, isCutOff: isCutOff) }
}

extension JSONWriter {
  mutating func fields(of state: ReadState) {
    field("ready", state.isReady)
    if state.isCutOff { field("cutOff", true) }
  }
}
