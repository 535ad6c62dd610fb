// What follows the values of a call: its chain of entities, and its context. `CallMessage.swift` has the format.

import Grapevine

extension MessageWriter {
  static let contextMark: UInt32 = .max - 1
  static let chainMark: UInt32 = .max - 2
  /// The most bytes of a context, as W3C Baggage allows (§3.3.2).
  static let contextLimit: Int = 8_192

  /// Creates FAILED.
  init(_ error: RemoteCallError, call: UInt64) {
    self.init(.failed, call: call)
    write(error.reason.rawValue)
    write(error.detail)
  }

  /// Appends the context of a call, after its values.
  mutating func write(context: [String: String]) throws(RemoteCallError) {
    guard !context.isEmpty else { return }
    guard context.reduce(0, { $0 + $1.key.utf8.count + $1.value.utf8.count }) <= Self.contextLimit else {
      throw RemoteCallError(.badArguments, RemoteCallError.longContext)
    }
    write(Self.contextMark)
    write(UInt32(context.count))
    for (key, value) in context {
      write(key)
      write(value)
    }
  }
}

extension MessageReader {
  /// Skips the values of a call, and reads what follows them.
  consuming func trailer() throws(MalformedMessage) -> (chain: CallChain, context: [String: String]) {
    var chain: CallChain = CallChain()
    while remaining > 0 {
      switch try read(UInt32.self) {
      case MessageWriter.contextMark: return (chain, try readContext())
      case MessageWriter.chainMark: chain = try CallChain(from: &self)
      case MessageWriter.attachmentMark: break
      case let length: _ = try read(count: Int(length))
      }
    }
    return (chain, [:])
  }

  private mutating func readContext() throws(MalformedMessage) -> [String: String] {
    // Each pair has 8 bytes for its lengths, and one key may be empty.
    guard remaining <= 12 + 9 * MessageWriter.contextLimit else { throw MalformedMessage() }
    var context: [String: String] = [:]
    for _ in 0..<(try read(UInt32.self)) {
      let key: String = try readText()
      context[key] = try readText()
    }
    return context
  }
}
