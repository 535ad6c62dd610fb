// The check that a distributed function belongs to the actor that it is called on.
//
// Swift's runtime finds a function by its mangled name alone. Called on an actor of another type, the function would read
// that actor's memory as its own.

import Distributed
import GrapevinePlatform
import Synchronization

/// Compares the type in a function's name with an actor's type, and remembers the matches.
final class TargetCheck: Sendable {
  private struct Key: Hashable {
    let type: ObjectIdentifier
    let target: String
  }

  /// Matches remembered at most; then all are forgotten. Chosen here: more than the functions of a program.
  private static let countLimit = 4_096
  /// The longest name of a function, in bytes. Chosen here.
  private static let lengthLimit = 2_048

  /// For each match, the generic arguments of the actor, with which those of a call must begin.
  private let matches = Mutex<[Key: String]>([:])

  /// Throws unless the function is one of the actor's.
  func check(_ target: String, types: [any Any.Type], on actor: any DistributedActor) throws(Refusal) {
    let key = Key(type: ObjectIdentifier(type(of: actor)), target: target)
    guard let arguments = matches.withLock({ $0[key] }) ?? match(key, on: actor) else {
      throw Refusal(.unknownTarget, String((Self.demangle(target) ?? target).prefix(256)))
    }
    guard arguments.isEmpty || types.map({ _typeName($0) + ", " }).joined().hasPrefix(arguments) else {
      throw Refusal(.unknownType, "the actor is a \(type(of: actor))")
    }
  }

  private func match(_ key: Key, on actor: any DistributedActor) -> String? {
    guard let function = Self.demangle(key.target), let arguments = Self.match(function, on: actor) else {
      return nil
    }
    matches.withLock { matches in
      if matches.count >= Self.countLimit { matches = [:] }
      matches[key] = arguments
    }
    return arguments
  }

  /// Returns the generic arguments that a call must have; nil when the function is not the actor's.
  private static func match(_ function: String, on actor: any DistributedActor) -> String? {
    let (own, owner) = (QualifiedName(type(of: actor)), QualifiedName(ownerOf: function))
    if own.path == owner.path || own.isLocalOwner(of: function) { return own.genericArguments }
    return owner.stubbedProtocol.map { isInstance(actor, of: $0) } == true ? "" : nil
  }

  private static func isInstance(_ actor: any DistributedActor, of type: any Any.Type) -> Bool {
    func check<Requirement>(_: Requirement.Type) -> Bool { actor is Requirement }
    return _openExistential(type, do: check)
  }

  /// Returns the readable name of a distributed function; nil for any other text.
  private static func demangle(_ target: String) -> String? {
    guard target.utf8.count <= lengthLimit, target.isMangled,
      let text = swiftDemangle(target, UInt(target.utf8.count), nil, nil, 0)
    else { return nil }
    defer { free(text) }
    let (name, prefix) = (String(cString: text), "distributed thunk ")
    return name.hasPrefix(prefix) ? String(name.dropFirst(prefix.count)) : nil
  }
}

/// The runtime's demangler. Without a buffer, it returns memory of `malloc`.
@_silgen_name("swift_demangle")
private func swiftDemangle(
  _ name: UnsafePointer<CChar>?, _ length: UInt, _ buffer: UnsafeMutablePointer<CChar>?,
  _ bufferLength: UnsafeMutablePointer<UInt>?, _ flags: UInt32
) -> UnsafeMutablePointer<CChar>?
