// The caller's side of an invocation: generic arguments and values become a CALL.

public import Distributed
import Grapevine

extension GossipActorSystem {
  /// Records the arguments of one call. Swift uses it.
  public struct InvocationEncoder: DistributedTargetInvocationEncoder {
    /// The requirement for arguments and results.
    public typealias SerializationRequirement = Codable

    let coder: ValueCoder
    private var typeNames: [String] = []
    private var values = MessageWriter()

    init(coder: ValueCoder) { self.coder = coder }

    /// Records the name of a generic argument.
    public mutating func recordGenericSubstitution<Value>(_ type: Value.Type) throws {
      guard let name = _mangledTypeName(type), typeNames.count < InvocationDecoder.typeLimit else {
        throw RemoteCallError(.unknownType, "\(type)")
      }
      typeNames.append(name)
    }

    /// Encodes an argument.
    public mutating func recordArgument<Value: Codable>(_ argument: RemoteCallArgument<Value>) throws {
      do {
        try coder.write(argument.value, to: &values)
      } catch {
        throw RemoteCallError(.badArguments, "\(argument.name): \(error)")
      }
    }

    /// Does nothing: a reply names the type of its error.
    public mutating func recordErrorType<Failure: Error>(_ type: Failure.Type) throws {}

    /// Does nothing: the target names the type of its result.
    public mutating func recordReturnType<Result: Codable>(_ type: Result.Type) throws {}

    /// Does nothing: the arguments are encoded already.
    public mutating func doneRecording() throws {}

    /// Returns the CALL, without its number.
    func message(to actor: GossipActorID, target: RemoteCallTarget) -> MessageWriter {
      var message = MessageWriter(
        actor.entity == nil ? .call : .callByKey,
        capacity: 96 + target.identifier.utf8.count + values.bytes.count)
      if let entity = actor.entity {
        message.write(entity.kind)
        message.write(entity.key)
      } else {
        message.write(actor.number)
      }
      message.write(target.identifier)
      message.write(UInt8(typeNames.count))
      for name in typeNames { message.write(name) }
      message.bytes += values.bytes
      message.attachment = values.attachment
      return message
    }
  }
}
