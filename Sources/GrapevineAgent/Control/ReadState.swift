// What the last line of a read says about the agent's view of its cluster.

import Grapevine
import GrapevineConsole
import GrapevineControl

/// Whether an answer is whole. It is taken before the answer's content.
struct ReadState: Sendable {
  let isReady: Bool
  let isCutOff: Bool
}

extension GossipNode {
  var readState: ReadState { ReadState(isReady: isReady, isCutOff: isCutOff) }

  /// Returns the state for a read of tuples. Throws while the agent's clock is wrong, because its map then lacks recent writes.
  func tupleReadState() throws(ControlFailure) -> ReadState {
    if let clockFailure { throw TupleReport.failure(clockFailure) }
    return readState
  }
}

extension JSONWriter {
  mutating func fields(of state: ReadState) {
    field("ready", state.isReady)
    if state.isCutOff { field("cutOff", true) }
  }
}
