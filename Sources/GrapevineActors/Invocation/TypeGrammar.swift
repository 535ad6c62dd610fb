// The names of types that may reach Swift's runtime.
//
// The runtime crashes on names that are no types, such as `$3_`. Its work can double with each level of a type: through
// references to earlier parts, and because it checks the argument of `Optional` and `Result` once for `Copyable` and once for
// `Escapable` (`checkInvertibleRequirements` in stdlib/public/runtime/ProtocolConformance.cpp). So only nominal types with generic
// arguments pass, of a bounded size when all references are written out and each level counts its arguments twice.
// Source: "Types" in docs/ABI/Mangling.rst of the Swift project. A mangled name is a program for a stack machine.

/// Runs a mangled name on a stack of sizes.
struct TypeGrammar {
  private struct Part {
    enum Kind { case identifier, extended, type, listStart, separator }

    let kind: Kind
    /// The number of identifiers and types in it, as often as the runtime may visit them.
    var size: Int = 1
  }

  private var stack: [Part] = []
  /// The parts that references can name.
  private var earlier: [Part] = []

  /// The greatest size. Chosen here: about ten levels, or hundreds of generic arguments, and a few milliseconds.
  private static var sizeLimit: Int { 4_096 }

  /// Returns whether a name is one nominal type within the limit.
  static func accepts(_ name: MangledName) -> Bool {
    var grammar: TypeGrammar = TypeGrammar()
    for token in name.tokens {
      guard grammar.run(token), grammar.stack.reduce(0, { $0 + $1.size }) <= sizeLimit else { return false }
    }
    return grammar.stack.count == 1 && grammar.stack[0].kind == .type
  }

  private mutating func run(_ token: MangledName.Token) -> Bool {
    switch token {
    // The runtime takes a type for this one's number of elements, and its address for the number.
    case .identifier(Array("InlineArray".utf8)): return false
    case .identifier: return add(.identifier, of: [])
    case .references(let indices, _):
      guard indices.allSatisfy({ $0 < earlier.count }) else { return false }
      stack += indices.map { earlier[$0] }
    case .standard(_, Array("Sg".utf8)): return add(.type, of: [popArgument()])
    case .standard(_, Array("So".utf8)), .standard(_, Array("SC".utf8)): stack.append(Part(kind: .identifier))
    case .standard(let count, _): stack += repeatElement(Part(kind: .type), count: count)
    case .other(let byte): return run(Unicode.Scalar(byte))
    }
    return true
  }

  private mutating func run(_ character: Unicode.Scalar) -> Bool {
    switch character {
    case "s": stack.append(Part(kind: .identifier))
    case "y": stack.append(Part(kind: .listStart))
    case "_": stack.append(Part(kind: .separator))
    case "V", "O", "C", "a": return add(.type, of: [pop(.identifier), pop(.identifier, .extended, .type)])
    case "E":
      guard pop(.identifier) != nil, let type = pop(.type) else { return false }
      stack.append(Part(kind: .extended, size: type.size + 1))
    case "G":
      var parts: [Part?] = []
      while let argument = popArgument() ?? pop(.separator) { parts.append(argument) }
      return !parts.isEmpty && add(.type, of: parts + [pop(.listStart), pop(.type)])
    default: return false
    }
    return true
  }

  private mutating func pop(_ kinds: Part.Kind...) -> Part? {
    stack.last.map { kinds.contains($0.kind) } == true ? stack.removeLast() : nil
  }

  private mutating func popArgument() -> Part? { pop(.type).map { Part(kind: .type, size: 2 * $0.size) } }

  /// Pushes a part that references can name, unless one of its pieces is missing.
  private mutating func add(_ kind: Part.Kind, of pieces: [Part?]) -> Bool {
    guard pieces.allSatisfy({ $0 != nil }) else { return false }
    let part: Part = Part(kind: kind, size: pieces.reduce(1) { $0 + ($1?.size ?? 0) })
    stack.append(part)
    earlier.append(part)
    return true
  }
}
