// The names of types as the runtime prints them, in a form that is equal in all processes.

/// The module and the nested names of a type.
struct QualifiedName {
  /// Such as `["App", "Cache"]` for `App.Cache<Swift.Int>`.
  private(set) var path: [String] = []
  /// The generic arguments of all levels, each followed by a comma and a space.
  private(set) var genericArguments = ""
  /// Whether the type is private or declared in a function.
  private var isAnonymous = false

  /// Reads a name such as `App.(unknown context at $55d0).Cache<Swift.Int>`.
  init(_ type: any Any.Type) {
    for part in Self.parts(of: _typeName(type)[...]) {
      if part.hasPrefix("(unknown context") { isAnonymous = true } else { append(part) }
    }
  }

  /// Reads the type from a demangled function such as `(extension in Kit):App.(Cache in _3F).get(Swift.Int) -> A`.
  init(ownerOf function: String) {
    for part in Self.parts(of: function[...]).dropLast() { append(part) }
  }

  /// The name without the addresses that differ between processes.
  var text: String { path.joined(separator: ".") }

  private mutating func append(_ part: Substring) {
    let part = part.hasPrefix("(extension in ") ? part.drop { $0 != ":" }.dropFirst() : part
    path.append(String(part.drop { $0 == "(" }.prefix { $0 != "<" && $0 != " " }))
    let arguments = part.drop { $0 != "<" }.dropFirst().dropLast()
    if !arguments.isEmpty { genericArguments += arguments + ", " }
  }

  /// Splits a name at the dots outside of brackets. It ends at the first space outside of them.
  private static func parts(of name: Substring) -> [Substring] {
    var (depth, previous, isOver) = (0, Character(" "), false)
    return name.split { character in
      defer { previous = character }
      if "(<".contains(character) { depth += 1 }
      if character == ")" || character == ">" && previous != "-" { depth -= 1 }
      if character == " ", depth == 0 { isOver = true }
      return character == "." && depth == 0 && !isOver
    }
  }

  /// Returns whether the type is declared in a function and has the method, such as `get() -> A in Cache #1 in App.f()`.
  func isLocalOwner(of function: String) -> Bool {
    let words = function.split(separator: " ")
    guard isAnonymous, let name = path.last else { return false }
    return words.indices.dropLast(2).contains {
      words[$0] == "in" && words[$0 + 1] == name && words[$0 + 2].hasPrefix("#")
    }
  }

  /// The protocol `App.Greeter`, if this is its name or that of its stub `App.$Greeter`, which `@Resolvable` declares.
  var protocolType: (any Any.Type)? {
    guard path.count == 2 else { return nil }
    let names = [path[0][...], path[1].drop { $0 == "$" }]
    return _typeByName(names.map { "\($0.utf8.count)\($0)" }.joined() + "_p")
  }

  /// Returns whether a function has generic parameters of its own, as `App.Cache.get<A where A1: Swift.Encodable>(A1)` has.
  static func isGeneric(_ function: String) -> Bool {
    guard var name = parts(of: function[...]).last else { return false }
    if name.first == "(" { name = name.drop { $0 != ")" } }
    let rest: Substring = name.drop { $0 != "<" && $0 != "(" }
    return rest.first == "<" && rest.dropFirst().first != " "
  }

  /// Returns whether a protocol's function has an associated type in its signature, such as `A.App.Store.Item`.
  static func hasAssociatedType(_ function: String) -> Bool {
    (parts(of: function[...]).last ?? "").split { " (<[".contains($0) }.contains { $0.hasPrefix("A.") }
  }
}
