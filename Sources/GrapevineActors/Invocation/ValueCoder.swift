// Arguments, results and errors as parts of messages.

import Distributed
import Grapevine

/// Writes and reads `Codable` values, which may contain distributed actors of one system.
struct ValueCoder {
  let system: GossipActorSystem
  private var context: CodingContext { system.node.coding }

  /// The longest text of an error, in characters. Chosen here.
  private static var textLimit: Int { 4_096 }

  /// Appends a value. The first `[UInt8]` or `Data` that is longer than a datagram becomes the attachment.
  func write<Value: Encodable>(_ value: Value, to message: inout MessageWriter) throws(CodingFailure) {
    if message.attachment == nil, let bytes = FoundationTypes.bytes(of: value),
      bytes.count > system.router.limits.alone
    {
      message.attachment = bytes
      return message.write(MessageWriter.attachmentMark)
    }
    let start = message.bytes.count
    message.write(UInt32(0))
    try BinaryCoding.encode(value, appendingTo: &message.bytes, context: context)
    message.overwrite(at: start, with: UInt32(message.bytes.count - start - 4))
  }

  /// Reads the next value.
  func read<Value: Decodable>(_ type: Value.Type, from message: inout MessageReader) throws -> Value {
    let length = try message.read(UInt32.self)
    guard length != MessageWriter.attachmentMark else { return try value(type, attached: message.attachment) }
    return try message.read(count: Int(length)).withUnsafeBytes {
      try BinaryCoding.decode(type, from: $0, context: context)
    }
  }

  private func value<Value>(_ type: Value.Type, attached bytes: [UInt8]?) throws -> Value {
    guard let bytes else { throw MalformedMessage() }
    if Value.self == [UInt8].self { return unsafeBitCast(bytes, to: Value.self) }
    guard let data = bytes.withUnsafeBytes({ FoundationTypes.data(type, from: $0) }) else {
      throw MalformedMessage()
    }
    return data
  }
}

// Errors.
extension ValueCoder {
  /// Returns THROWN for a function's error: its text, and its type and value if it can be encoded.
  func message(throwing error: any Error, call: UInt64) -> MessageWriter {
    var (value, name): (MessageWriter, String) = (MessageWriter(), _mangledTypeName(type(of: error)) ?? "")
    if name.isEmpty || (try? (error as? any Encodable).map { try write($0, to: &value) }) == nil {
      (value, name) = (MessageWriter(), "")
    }
    // Printing a long value takes much longer than encoding it.
    let isLong: Bool = value.bytes.count > 4 * Self.textLimit || value.attachment != nil
    var message: MessageWriter = MessageWriter(.thrown, call: call)
    message.write(isLong ? "a long \(type(of: error))" : String("\(error)".prefix(Self.textLimit)))
    message.write(name)
    message.bytes += value.bytes
    message.attachment = value.attachment
    return message
  }

  /// Returns the error of THROWN or FAILED.
  func readError(from message: inout MessageReader) -> any Error {
    do {
      return try message.kind == .thrown ? readThrown(from: &message) : readFailure(from: &message)
    } catch {
      return RemoteCallError(.badResult, "\(error)")
    }
  }

  private func readThrown(from message: inout MessageReader) throws -> any Error {
    let text = try message.readText()
    guard let type = system.types.type(named: try message.readText()) as? any (Error & Decodable).Type,
      let error = try? read(type, from: &message)
    else { return RemoteCallError(.thrown, text) }
    return error
  }

  private func readFailure(from message: inout MessageReader) throws -> any Error {
    guard let reason = RemoteCallError.Reason(rawValue: try message.read(UInt8.self)) else {
      throw MalformedMessage()
    }
    return RemoteCallError(reason, try message.readText())
  }
}
