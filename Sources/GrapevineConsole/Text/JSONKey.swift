// The name of a field in a JSON object.

/// A field's name. Only a string literal is written without escaping.
///
/// A `String` or an interpolation does not convert to a key, so text from a user or from another member must be
/// wrapped in `escaping`.
package enum JSONKey: ExpressibleByStringLiteral, Sendable {
  case literal(StaticString)
  /// Any text, which the writer escapes.
  case escaping(String)

  package init(stringLiteral literal: StaticString) { self = .literal(literal) }
}
