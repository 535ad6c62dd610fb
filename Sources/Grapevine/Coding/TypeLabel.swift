// Tells message types apart that have the same name, such as `Cart.Deleted` and `User.Deleted`.
//
// The default tag is a type's unqualified name. A message with such a tag also carries the type's scope, as a CBOR tag
// around its value. Decoders of `BinaryCoding` look through CBOR tags, so a reader that does not compare scopes still
// reads the value.

import Synchronization

/// Identifies the types that enclose a message type and its generic arguments, without modules.
struct TypeScope: Hashable, Sendable {
  /// The number of the CBOR tag; 0 for `unspecified`.
  private let number: UInt64

  /// The scope of a type that declares its tag, and of a message that carries no scope. It matches every scope.
  static var unspecified: TypeScope { TypeScope(number: 0) }

  /// The number for a type without enclosing types: "self-described CBOR" (RFC 8949 §3.4.6), which has no meaning for other decoders.
  private static var topLevel: UInt64 { 55_799 }
  /// The high half of all other numbers, "GVTS". The low half is a hash.
  private static var nestedPrefix: UInt64 { 0x4756_5453 }

  private init(number: UInt64) { self.number = number }

  /// Creates the scope of a type whose tag is its unqualified name.
  init(qualifiedName: String, tag: String) {
    let path: [UInt8] = Self.path(of: qualifiedName)
    // FNV-1a. `Hasher` differs between processes.
    let hash: UInt32 = path.reduce(0x811c_9dc5) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
    number = path.elementsEqual(tag.utf8) ? Self.topLevel : Self.nestedPrefix << 32 | UInt64(hash)
  }

  /// Reads the scope at the start of a message's body.
  @inline(__always)
  init(body: UnsafeRawBufferPointer) {
    guard let head = CBORView(bytes: body).head(at: 0), head.major == .tag,
      head.argument == Self.topLevel || head.argument >> 32 == Self.nestedPrefix
    else {
      self = .unspecified
      return
    }
    number = head.argument
  }

  /// Reads the scope of a whole typed message.
  @inline(__always)
  init(message: UnsafeRawBufferPointer) {
    self.init(body: UnsafeRawBufferPointer(rebasing: message.dropFirst(1 + Int(message.first ?? 0))))
  }

  /// The bytes that precede the value.
  var bytes: [UInt8] {
    guard number != 0 else { return [] }
    let (initial, width): (UInt8, Int) = number == Self.topLevel ? (0xd9, 2) : (0xdb, 8)
    return [initial] + withUnsafeBytes(of: number.bigEndian) { Array($0.suffix(width)) }
  }

  @inline(__always)
  func matches(_ other: TypeScope) -> Bool { number == other.number || number == 0 || other.number == 0 }

  /// Removes the parts of a qualified name that differ between two programs with the same declaration: modules, and the
  /// anonymous contexts of private and local types.
  ///
  /// For example, `Shop.Box<Swift.Int>.(unknown context at $5f10).Deleted` becomes `Box<Int>.Deleted`.
  static func path(of qualifiedName: String) -> [UInt8] {
    var (rest, path): (ArraySlice<UInt8>, [UInt8]) = (Array(qualifiedName.utf8)[...], [])
    // Where the current name begins in `path`, until its first component, the module, is removed.
    var nameStart: Int? = 0
    while let byte = rest.first {
      if rest.starts(with: "(unknown context at ".utf8) || rest.starts(with: "(extension in ".utf8) {
        rest = rest.drop { $0 != UInt8(ascii: ")") }.dropFirst(2)
        continue
      }
      rest.removeFirst()
      if byte == UInt8(ascii: "."), let start = nameStart.take() {
        path.removeSubrange(start...)
        continue
      }
      path.append(byte)
      if "<([ ".utf8.contains(byte) { nameStart = path.count }
      if ">)]".utf8.contains(byte) { nameStart = nil }
    }
    return path
  }
}

/// What identifies the messages of a type on the wire.
final class TypeLabel: Sendable {
  let tag: [UInt8]
  let scope: TypeScope
  /// The bytes before the value; nil if the tag's length is not allowed.
  let header: [UInt8]?

  /// The runtime takes as long to spell a type's name as to encode a small message. The program's types bound the size.
  private static let known: Mutex<[ObjectIdentifier: TypeLabel]> = Mutex([:])

  private init(_ type: any GossipMessage.Type) {
    let name: String = type.tag
    tag = Array(name.utf8)
    scope =
      DefaultTags.isUsed(by: type)
      ? TypeScope(qualifiedName: String(reflecting: type), tag: name) : .unspecified
    header = MessageEnvelope.tagBytes.contains(tag.count) ? [UInt8(tag.count)] + tag + scope.bytes : nil
  }

  static func of(_ type: any GossipMessage.Type) -> TypeLabel {
    if let label = known.withLock({ $0[ObjectIdentifier(type)] }) { return label }
    // Outside of the lock, because `tag` is the program's code.
    let label: TypeLabel = TypeLabel(type)
    known.withLock { $0[ObjectIdentifier(type)] = label }
    return label
  }

  /// Returns whether a typed message is of this type.
  func matches(_ message: UnsafeRawBufferPointer) -> Bool {
    !tag.isEmpty && message.first.map(Int.init) == tag.count && message.dropFirst().starts(with: tag)
      && scope.matches(TypeScope(message: message))
  }
}
