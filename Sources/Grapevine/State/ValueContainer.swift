// The containers of the standard library, for code that looks through them.

/// An optional, an array, a set or a dictionary.
protocol ValueContainer {
  static var keyType: Any.Type { get }
  static var elementType: Any.Type { get }
  var elements: [Any] { get }
}

extension ValueContainer {
  static var keyType: Any.Type { Int.self }
}

extension Optional: ValueContainer {
  static var elementType: Any.Type { Wrapped.self }
  var elements: [Any] { map { [$0] } ?? [] }
}

extension Array: ValueContainer {
  static var elementType: Any.Type { Element.self }
  var elements: [Any] { self }
}

extension Set: ValueContainer {
  static var elementType: Any.Type { Element.self }
  var elements: [Any] { map { $0 } }
}

extension Dictionary: ValueContainer {
  static var keyType: Any.Type { Key.self }
  static var elementType: Any.Type { Value.self }
  var elements: [Any] { values.map { $0 } }
}
