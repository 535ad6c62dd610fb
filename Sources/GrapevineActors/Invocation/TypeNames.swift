// The types that other members name: generic arguments and errors.

import Synchronization

/// Finds types by their mangled names. The runtime never frees a type that it has created, so their number is bounded.
final class TypeNames: Sendable {
  /// Chosen here: more than the generic arguments and errors of a program.
  private static let countLimit = 4_096
  /// The longest name, in bytes. Chosen here.
  private static let lengthLimit = 512

  private let known = Mutex<[String: any Any.Type]>([:])

  /// Returns the type of a name; nil when this program has none, or a limit is reached.
  func type(named name: String) -> (any Any.Type)? {
    guard name.utf8.count <= Self.lengthLimit else { return nil }
    let (type, count): ((any Any.Type)?, Int) = known.withLock { ($0[name], $0.count) }
    guard type == nil, count < Self.countLimit else { return type }
    guard let parsed = MangledName(name), TypeGrammar.accepts(parsed),
      let type = _typeByName(name) ?? parsed.forOtherFoundation.flatMap({ _typeByName($0) })
    else { return nil }
    known.withLock { $0[name] = type }
    return type
  }
}
