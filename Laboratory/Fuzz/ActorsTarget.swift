// To be fuzzed: the messages between actor systems, and the names in them that reach Swift's runtime.
//
// The first byte of an input chooses the kind of the rest: the head or the body of a message, a name, or a list of pieces of names.

import Grapevine
@testable import GrapevineActors

/// The readers of messages and names.
final class ActorsTarget: FuzzTarget {
  private static let pieces: [String] = [
    "Si", "SS", "Sb", "Sg", "Say", "SDy", "Shy", "Sny", "G", "y", "_", "s", "V", "O", "C", "E", "a", "AA",
    "AB", "AC", "A2B", "AbC",
    "S2i", "ScT", "So", "s6ResultO", "s5NeverO", "s8DurationV", "s5SIMD2V", "s5SliceV", "5IndexV", "4KeysV",
    "9Grapevine",
    "13TypedMessagesV", "7ElementV", "10Foundation", "0A0", "$3_", "Sq", "Sp", "SP", "Sc", "s4SpanV",
    "s7KeyPathC", "SE", "Se",
  ]

  private let types: TypeNames = TypeNames()
  private var inputs: Int = 0

  init(number: Int) {}

  var isWorn: Bool { inputs >= 1_000 }

  func take(_ input: UnsafeRawBufferPointer) {
    inputs += 1
    guard let choice = input.first else { return }
    let rest: [UInt8] = Array(input.dropFirst())
    switch choice & 3 {
    case 0: try? read(Packet(head: rest))
    case 1: try? read(Packet(head: [], body: rest))
    case 2: look(up: String(decoding: rest, as: UTF8.self))
    default: look(up: rest.prefix(128).map { Self.pieces[Int($0) % Self.pieces.count] }.joined())
    }
  }

  private func look(up name: String) {
    _ = MangledName(name)?.forOtherFoundation
    if let type = types.type(named: name) { _ = _typeName(type) }
  }

  /// Reads a message as a callee or a caller does.
  private func read(_ packet: Packet) throws {
    var message: MessageReader = try MessageReader(packet)
    switch message.kind {
    case .call, .callByKey, .join:
      _ = try message.kind == .call ? "\(message.read(UInt64.self))" : message.readText() + message.readText()
      let call: Invocation = try Invocation(message)
      _ = MangledName(call.target)?.forOtherFoundation
      for name in call.types { look(up: name) }
    case .thrown:
      _ = try message.readText()
      look(up: try message.readText())
    case .request:
      _ = try message.readText()
      if try message.read(UInt8.self) != 0 { _ = try message.readText() }
      _ = try message.readContent()
    default: _ = message.failure
    }
  }
}
