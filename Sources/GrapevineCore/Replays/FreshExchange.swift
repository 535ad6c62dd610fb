// Shows that the unknown sender of a sealed frame is running, and is no recording; see `ReplayWindows`.
//
// The question is a HELLO with the sender 0, and the answer is its CHALLENGE. Members of all releases answer it and keep no state.

/// Writes the questions of one node, and reads the frames of unknown senders.
package struct FreshExchange {
  /// What to do with an authentic frame of an unknown sender.
  package enum Verdict: Equatable {
    /// The frame answers a fresh nonce: admit its sender.
    case admit(run: MemberID)
    /// Pass the frame to the node. It is a question or a stranger's reply, which would echo for ever if it caused a question.
    case pass
    /// Send the question, and then pass the frame to the node. It begins a handshake, which continues after the answer.
    case askAndPass
    /// Send the question, and drop the frame.
    case askAndDrop
  }

  private let openKey: UInt64

  package init(_ configuration: Configuration) {
    openKey = Links.openKey(clusterName: configuration.clusterName)
  }

  /// The length of the question.
  package static var length: Int { Frame.openHeader + Hello.length }

  /// Writes the question, of `length` bytes.
  package func writeQuestion(for windows: borrowing ReplayWindows, to datagram: UnsafeMutableRawBufferPointer)
  {
    var writer = Writer(datagram)
    Frame.begin(Frame.open, in: &writer)
    Hello(nonce: windows.nonce, sender: 0).write(to: &writer)
    Frame.finish(&writer, key: openKey)
  }

  /// Judges the payload of an unknown sender. A recording of the frames that pass changes nothing: HELLO leaves no state, CHALLENGE
  /// and REFUSE must repeat the nonce of a greeting under way, and anybody can send STRANGER.
  package static func judge(_ payload: UnsafeRawBufferPointer, _ windows: borrowing ReplayWindows) -> Verdict
  {
    if let challenge = challenge(in: payload) {
      if windows.isFresh(challenge.nonce) { return .admit(run: MemberID(challenge.sender)) }
      return windows.isOwn(challenge.nonce) ? .askAndDrop : .askAndPass
    }
    if let hello = hello(in: payload) { return hello.sender == 0 ? .pass : .askAndPass }
    // A member of another version refuses every question.
    if let nonce = refusedNonce(in: payload), windows.isOwn(nonce) { return .pass }
    return Stranger.reason(in: payload.bytes) == nil ? .askAndDrop : .pass
  }

  /// Whether the payload of a known sender answers a question. The node has not asked, and would count that as a fault.
  package static func isAnswer(_ payload: UnsafeRawBufferPointer, _ windows: borrowing ReplayWindows) -> Bool
  {
    guard let challenge = challenge(in: payload) else { return false }
    return windows.isOwn(challenge.nonce)
  }

  /// Returns the run that has sent a payload, if that names it. Every conversation of two nodes begins with such a frame.
  static func run(in payload: UnsafeRawBufferPointer) -> UInt64? {
    if payload.count >= Frame.memberHeader, payload[0] == Frame.member || payload[0] == Frame.direct {
      return UInt64(bigEndian: payload.loadUnaligned(fromByteOffset: Frame.memberHeader - 8, as: UInt64.self))
    }
    return hello(in: payload)?.sender ?? challenge(in: payload)?.sender
  }

  private static func hello(in payload: UnsafeRawBufferPointer) -> Hello? {
    guard let fields = fields(of: MessageKind.hello, in: payload) else { return nil }
    var cursor = Cursor(RawSpan(_unsafeBytes: fields))
    return try? Hello(from: &cursor)
  }

  private static func challenge(in payload: UnsafeRawBufferPointer) -> Challenge? {
    guard let fields = fields(of: MessageKind.challenge, in: payload) else { return nil }
    var cursor = Cursor(RawSpan(_unsafeBytes: fields))
    return try? Challenge(from: &cursor)
  }

  private static func refusedNonce(in payload: UnsafeRawBufferPointer) -> UInt64? {
    guard let fields = fields(of: MessageKind.refuse, in: payload) else { return nil }
    var cursor = Cursor(RawSpan(_unsafeBytes: fields))
    return try? Answer(from: &cursor).nonce
  }

  private static func fields(of kind: UInt8, in payload: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
    guard payload.count > Frame.openHeader, payload[0] == Frame.open, payload[Frame.openHeader] == kind else {
      return nil
    }
    return UnsafeRawBufferPointer(rebasing: payload[(Frame.openHeader + 1)...])
  }
}

extension Node {
  /// Whether a run is a living member or a neighbour.
  package func isLiving(_ run: MemberID) -> Bool {
    links.slot(ofMember: run.value) != nil || membership.isEnabled && membership.isListed(run: run.value)
  }
}
