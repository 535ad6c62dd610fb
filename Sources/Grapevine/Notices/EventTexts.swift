// Events as sentences, for programs and agents alike.

import GrapevineCore
import GrapevineTransport

extension Event: CustomStringConvertible {
  /// One sentence, such as `member failed: 10.0.0.4:7946`.
  public var description: String { text { _ in nil } }

  /// Returns the sentence with the names of members.
  ///
  /// - Parameter name: Returns a member's name; nil when it has none, or it is not known yet.
  package func text(name: (MemberID) -> String?) -> String {
    func who(_ run: MemberID) -> String { name(run) ?? String(run.description.prefix(8)) }
    func who(_ run: MemberID, _ endpoint: Endpoint) -> String {
      name(run).map { "\($0) at \(endpoint.text)" } ?? endpoint.text
    }
    return switch self {
    case .lifecycle(.destroyed): "ended"
    case .lifecycle(let state): "\(state)"
    case .neighbourUp(let member, let endpoint):
      "neighbour up: \(who(member, endpoint))"
    case .neighbourDown(let member, let endpoint, let loss):
      "neighbour down: \(who(member, endpoint)) (\(loss.words))"
    case .joinFailed: "joining failed: no seed let this node in"
    case .versionMismatch(let endpoint):
      "\(endpoint.text) speaks another version of the protocol"
    case .gap(let origin, let first, let last, let missing, _):
      "gap: \(missing) messages of \(who(origin)) from \(first) to \(last) are lost"
    case .orderGap(let origin, let sequence, let missing, let missingSequence)
    where origin == missing && sequence == missingSequence:
      "order: messages after large message \(sequence) of \(who(origin)) are delivered without it"
    case .orderGap(let origin, let sequence, let missing, let missingSequence):
      "order: message \(sequence) of \(who(origin)) is delivered without message \(missingSequence) of "
        + "\(who(missing))"
    case .member(let change, _, let run, let endpoint):
      "member \(change): \(who(run, endpoint))"
    case .nameConflict(let endpoint):
      "name conflict: the member at \(endpoint.text) has this one's name"
    }
  }

  /// Whether it reports a failure or a loss.
  package var isWarning: Bool {
    switch self {
    case .lifecycle, .neighbourUp, .neighbourDown: false
    case .member(let change, _, _, _): change == .failed
    case .joinFailed, .versionMismatch, .gap, .orderGap, .nameConflict: true
    }
  }

  /// The runs of the members that its text names.
  package var runs: [MemberID] {
    switch self {
    case .neighbourUp(let run, _), .neighbourDown(let run, _, _): [run]
    case .gap(let origin, _, _, _, _): [origin]
    case .orderGap(let origin, _, let missing, _): [origin, missing]
    case .member(_, _, let run, _): [run]
    case .lifecycle, .joinFailed, .versionMismatch, .nameConflict: []
    }
  }
}

extension LinkLoss {
  fileprivate var words: String {
    switch self {
    case .timedOut: "timed out"
    case .closedByPeer: "said goodbye"
    case .closedHere: "closed here"
    case .replaced: "started anew"
    }
  }
}

extension GossipNode.Neighbour: CustomStringConvertible {
  /// Such as `10.0.0.4:7946, round trip 0.0002 seconds`.
  public var description: String { roundTrip == .zero ? address : "\(address), round trip \(roundTrip)" }
}
