// Messages as people read them: `print(message)` shows its content.

extension Payload: CustomStringConvertible {
  /// The payload as text.
  public var description: String { text }
}

extension Message: CustomStringConvertible {
  /// The payload as text.
  public var description: String { text }
}

extension TypedMessages.Element: CustomStringConvertible {
  /// The value as text.
  public var description: String { "\(value)" }
}

extension DirectMessage: CustomStringConvertible {
  /// The payload as text.
  public var description: String { text }
}

extension MemberQuestion: CustomStringConvertible {
  /// The payload as text.
  public var description: String { text }
}

extension MemberAnswer: CustomStringConvertible {
  /// The payload as text.
  public var description: String { text }
}
