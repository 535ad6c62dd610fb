// The types that other members name: generic arguments and errors.

import Synchronization

/// Finds types by their mangled names. The runtime never frees a type that it has created, so their number is bounded.
final class TypeNames: Sendable {
  /// Chosen here: more than the generic arguments and errors of a program.
  private static let countLimit = 4_096
  /// The longest name, in bytes. Chosen here: it also bounds the depth of a type.
  private static let lengthLimit = 512

  private let known = Mutex<[String: any Any.Type]>([:])

  /// Returns the type of a name; nil when this program has none, or a limit is reached.
  func type(named name: String) -> (any Any.Type)? {
    guard (1...Self.lengthLimit).contains(name.utf8.count), name.isMangled else { return nil }
    return known.withLock { known in
      if known[name] == nil, known.count < Self.countLimit { known[name] = _typeByName(name) }
      return known[name]
    }
  }
}

extension String {
  /// Whether all characters are printable ASCII, as in the names that `_mangledTypeName` and targets have.
  var isMangled: Bool { utf8.allSatisfy { (0x21...0x7e).contains($0) } }
}
