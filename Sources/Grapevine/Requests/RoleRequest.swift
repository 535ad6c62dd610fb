// A request to a role, its errors, and its bytes on the wire.

import GrapevineCore

extension GossipRole {
  /// A request that the handler of a role receives.
  public struct Request: DirectContent, Sendable {
    /// The key that the caller has named; nil for a request to any host.
    public let key: String?
    /// The raw bytes of the request.
    public let payload: [UInt8]
    /// Whether the payload is a typed message.
    public let isTagged: Bool
    /// The caller's process instance.
    public let sender: MemberID
  }

  /// The failure of a request to a role.
  @nonexhaustive
  public enum RequestError: Error, Equatable, CustomStringConvertible {
    /// No reachable member serves the role. The request has not run.
    case nobodyServes(role: String)
    /// The request has not run, for example because it is too large, too many requests are in progress, the
    /// handler expects another type, or this node has not joined.
    case refused(reason: String)
    /// No reply arrived in time. The request may have run.
    case timedOut
    /// The host failed, or its program exited, before it replied. The request may have run.
    case hostLost
    /// The handler has run, and has thrown an error or returned an unusable reply.
    case handlerFailed(reason: String)

    /// The cause, and the remedy.
    public var description: String {
      switch self {
      case .nobodyServes(let role):
        "nobody serves the role \(role.debugDescription): check its name, start a server, or look for a network partition"
      case .refused(let reason): "the request has not run: \(reason)"
      case .timedOut: "no reply arrived in time, but the request may have run: retry if that is harmless"
      case .hostLost:
        "the host failed before it replied, but the request may have run: retry if that is harmless"
      case .handlerFailed(let reason): "the handler failed: \(reason)"
      }
    }
  }
}

extension GossipRole.RequestError {
  init(_ failure: CallFailure) {
    switch failure.reason {
    case .timedOut: self = .timedOut
    case .memberGone, .unknownActor, .unknownTarget: self = .hostLost
    case .notConnected: self = failure.wasSent ? .hostLost : .refused(reason: notConnectedText)
    case .overloaded:
      self = .refused(reason: "too many requests are in progress \(failure.detail): retry later")
    case .tooLarge: self = .refused(reason: "it has \(failure.detail)")
    case .badArguments, .unknownType: self = .refused(reason: failure.detail)
    case .badResult: self = .handlerFailed(reason: "its reply has \(failure.detail)")
    case .thrown: self = .handlerFailed(reason: failure.detail)
    }
  }
}

/// The handler of a served role.
struct RequestHandler: Sendable {
  let handle: @Sendable (GossipRole.Request) async throws -> EncodedMessage

  /// The most characters of a handler's error that the caller receives.
  private static var errorLimit: Int { 4_096 }

  /// Runs a REQUEST whose role has been read, and returns its reply.
  func reply(to message: MessageReader, from sender: MemberID, _ limits: HeadLimits) async -> MessageWriter {
    var message: MessageReader = message
    let failure: CallFailure
    do {
      let key: String? = try message.read(UInt8.self) == 0 ? nil : message.readText()
      let content: EncodedMessage = try message.readContent()
      let request: GossipRole.Request = GossipRole.Request(
        key: key, payload: content.bytes, isTagged: content.isTagged, sender: sender)
      var reply: MessageWriter = MessageWriter(.returned, call: message.call)
      reply.write(try await handle(request), limits)
      return reply
    } catch let refusal as CallFailure {
      failure = refusal
    } catch is MalformedMessage {
      failure = CallFailure(.badArguments, "\(MalformedMessage())")
    } catch {
      // Also the `RequestError` of a request that the handler has made itself, since this handler has run.
      failure = CallFailure(.thrown, String("\(error)".prefix(Self.errorLimit)))
    }
    return MessageWriter(refusal: failure, call: message.call)
  }
}

extension CallFailure {
  /// A handler throws this if it has not begun the request and no longer serves, so that the caller tries another host.
  package static var notServing: CallFailure { CallFailure(.unknownActor) }

  /// A handler throws this if the program to which it passed the request has exited.
  package static var serverExited: CallFailure { CallFailure(.unknownTarget) }
}

extension MessageWriter {
  /// Appends the content of a request or a reply. Content that exceeds a datagram is attached without a copy.
  mutating func write(_ content: EncodedMessage, _ limits: HeadLimits) {
    write(UInt8(content.isTagged ? 1 : 0))
    guard content.bytes.count <= limits.alone else {
      attachment = content.bytes
      return write(Self.attachmentMark)
    }
    write(UInt32(content.bytes.count))
    bytes += content.bytes
  }
}

extension MessageReader {
  /// Reads the content of a request or a reply.
  package mutating func readContent() throws(MalformedMessage) -> EncodedMessage {
    let (isTagged, length): (Bool, UInt32) = (try read(UInt8.self) != 0, try read(UInt32.self))
    guard
      let bytes = length == MessageWriter.attachmentMark ? attachment : Array(try read(count: Int(length)))
    else { throw MalformedMessage() }
    return EncodedMessage(bytes, isTagged: isTagged)
  }
}
