// The callee's side of an invocation: a CALL becomes arguments, and the outcome becomes a reply.

public import Distributed
import Grapevine

/// The reason why a call does not run. Unlike a `RemoteCallError`, a function cannot throw it.
struct Refusal: Error {
  let error: RemoteCallError

  init(_ reason: RemoteCallError.Reason, _ detail: String = "") { error = RemoteCallError(reason, detail) }
}

extension GossipActorSystem {
  /// Provides the arguments of one call. Swift uses it.
  public struct InvocationDecoder: DistributedTargetInvocationDecoder {
    /// The requirement for arguments and results.
    public typealias SerializationRequirement = Codable

    /// The most generic arguments of a call. Chosen here.
    static let typeLimit = 32

    let coder: ValueCoder
    let types: [any Any.Type]
    var message: MessageReader

    /// Returns the generic arguments.
    public mutating func decodeGenericSubstitutions() throws -> [any Any.Type] {
      // The runtime gets no count with them. `Void` is not `Codable`, so a missing argument becomes an error.
      types + repeatElement(Void.self as any Any.Type, count: max(0, Self.typeLimit - types.count))
    }

    /// Decodes the next argument.
    public mutating func decodeNextArgument<Argument: Codable>() throws -> Argument {
      do {
        return try coder.read(Argument.self, from: &message)
      } catch {
        throw Refusal(.badArguments, "\(error)")
      }
    }

    /// Returns nil, so that Swift derives the type from the target.
    public mutating func decodeErrorType() throws -> (any Any.Type)? { nil }

    /// Returns nil, so that Swift derives the type from the target.
    public mutating func decodeReturnType() throws -> (any Any.Type)? { nil }
  }

  /// Encodes the outcome of one call. Swift uses it.
  public final class ResultHandler: DistributedTargetInvocationResultHandler {
    /// The requirement for arguments and results.
    public typealias SerializationRequirement = Codable

    private let coder: ValueCoder
    private let call: UInt64
    private(set) var reply: MessageWriter

    init(coder: ValueCoder, call: UInt64) {
      (self.coder, self.call) = (coder, call)
      reply = MessageWriter(.returned, call: call)
    }

    /// Encodes a result.
    public func onReturn<Success: Codable>(value: Success) async throws {
      do {
        try coder.write(value, to: &reply)
      } catch {
        reply = MessageWriter(RemoteCallError(.badResult, "\(error)"), call: call)
      }
    }

    /// Does nothing: the reply has no value.
    public func onReturnVoid() async throws {}

    /// Encodes an error of the function, or the reason why it did not run.
    public func onThrow<Failure: Error>(error: Failure) async throws {
      if let error = error as? StateError { fail(CallEffects.widen(error)) } else { fail(error) }
    }

    func fail(_ error: any Error) {
      reply =
        Self.refusal(error).map { MessageWriter($0, call: call) }
        ?? coder.message(throwing: error, call: call)
    }

    /// Returns the caller's error if the function did not run.
    private static func refusal(_ error: any Error) -> RemoteCallError? {
      switch error {
      case let refusal as Refusal: refusal.error
      case is MalformedMessage: RemoteCallError(.badArguments, "\(error)")
      case let error as ExecuteDistributedTargetError:
        RemoteCallError(
          error.errorCode == .invalidGenericSubstitutions ? .unknownType : .unknownTarget, error.message)
      default: nil
      }
    }
  }
}

// Running calls.
extension GossipActorSystem {
  /// Runs a CALL or a WATCH, and returns its reply.
  package func reply(to message: MessageReader, receivedAt: Instant) async -> MessageWriter {
    let coder = coder
    let handler = ResultHandler(coder: coder, call: message.call)
    do {
      try await run(message, receivedAt: receivedAt, coder: coder, handler: handler)
    } catch {
      handler.fail(error)
    }
    return handler.reply
  }

  private func run(_ message: MessageReader, receivedAt: Instant, coder: ValueCoder, handler: ResultHandler)
    async throws
  {
    var message: MessageReader = message
    guard message.kind == .callByKey || message.kind == .join else {
      let number: UInt64 = try message.read(UInt64.self)
      guard message.kind == .call else { return try await registry.waitForRelease(of: number) }
      guard let actor = registry.actor(number) else { throw Refusal(.unknownActor) }
      return try await invoke(Invocation(message), on: actor, coder: coder, handler: handler)
    }
    let address: EntityAddress = try EntityAddress(kind: message.readText(), key: message.readText())
    guard let host = entityKinds.host(of: address.kind) else { throw Refusal(.unknownActor) }
    var call: Invocation = try Invocation(message)
    let running: EntityHost.Call
    if message.kind == .join {
      guard let chain = call.chain.joining(address) else { throw Refusal(.unknownActor) }
      (running, call.chain) = (try host.joinCalls(to: address.key), chain)
    } else {
      running = try await host.beginCall(to: address.key, from: call.chain, receivedAt: receivedAt)
      call.chain = call.chain.entering(address)
    }
    defer { host.endCall(to: running.entity) }
    guard call.target != AlarmRinger.target else {
      return try await ChainScope(call.chain).run { try await running.instance.ring() }
    }
    try await CallEffects.$current.withValue(CallEffects()) {
      try await invoke(call, on: running.instance.actor, coder: coder, handler: handler)
    }
  }

  /// Runs the function that a call names.
  private func invoke(
    _ call: Invocation, on actor: any DistributedActor, coder: ValueCoder, handler: ResultHandler
  )
    async throws
  {
    let target: CheckedTarget = try targets.check(call.target, on: actor)
    var decoder: InvocationDecoder = InvocationDecoder(
      coder: coder, types: try target.genericArguments(named: call.types, on: actor, types),
      message: call.values)
    guard !call.context.isEmpty || !call.chain.isEmpty else {
      return try await executeDistributedTarget(
        on: actor, target: target.target, invocationDecoder: &decoder, handler: handler)
    }
    try await ChainScope(call.chain).run {
      try await Self.$callContext.withValue(call.context) {
        try await executeDistributedTarget(
          on: actor, target: target.target, invocationDecoder: &decoder, handler: handler)
      }
    }
  }
}

/// The parts of a call, from its target on.
struct Invocation {
  let target: String
  let types: [String]
  let values: MessageReader
  var chain: CallChain
  let context: [String: String]

  init(_ message: MessageReader) throws {
    var message: MessageReader = message
    target = try message.readText()
    types = try (0..<message.read(UInt8.self)).map { _ in try message.readText() }
    values = message
    (chain, context) = try message.trailer()
  }
}
