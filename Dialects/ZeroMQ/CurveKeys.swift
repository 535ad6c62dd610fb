// Keys of CURVE, the library's encryption and authentication, and Z85, the text they are written in.
//
// Z85 is RFC 32 of ZeroMQ: four bytes as five of 85 printable characters.

import CGrapevineZeroMQ

/// The public key of a CURVE peer: 32 bytes.
public struct CurvePublicKey: Hashable, Sendable, CustomStringConvertible {
  /// The bytes.
  public let bytes: [UInt8]

  /// The key of the given 32 bytes; nil for another number.
  public init?(bytes: [UInt8]) {
    guard bytes.count == 32 else { return nil }
    self.bytes = bytes
  }

  /// Reads 40 characters of Z85.
  ///
  /// - Throws: `badKey`.
  public init(_ text: String) throws(ZeroMQError) {
    guard let bytes = Z85.decode(text), bytes.count == 32 else { throw .badKey }
    self.bytes = bytes
  }

  /// 40 characters of Z85.
  public var text: String { Z85.encode(bytes) }
  /// The text.
  public var description: String { text }
}

/// The secret key of a CURVE peer: 32 bytes. It never shows itself in a description.
public struct CurveSecretKey: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
  /// The bytes.
  public let bytes: [UInt8]

  /// Reads 40 characters of Z85.
  ///
  /// - Throws: `badKey`.
  public init(_ text: String) throws(ZeroMQError) {
    guard let bytes = Z85.decode(text), bytes.count == 32 else { throw .badKey }
    self.bytes = bytes
  }

  /// 40 characters of Z85: the secret itself.
  public var text: String { Z85.encode(bytes) }
  /// A text without the secret.
  public var description: String { "(secret)" }
  /// A mirror without the secret.
  public var customMirror: Mirror { Mirror(self, children: []) }
}

/// The keys of one CURVE peer.
public struct CurveKeys: Hashable, Sendable {
  /// The key by which others know it.
  public let publicKey: CurvePublicKey
  /// The key that proves it.
  public let secret: CurveSecretKey

  /// The keys that belong to a secret.
  ///
  /// - Throws: `curveMissing`.
  public init(secret: CurveSecretKey) throws(ZeroMQError) {
    var text = [CChar](repeating: 0, count: 41)
    guard zmq_curve_public(&text, secret.text) == 0 else { throw .curveMissing }
    publicKey = try CurvePublicKey(Self.string(text))
    self.secret = secret
  }

  /// Keys that are written down.
  ///
  /// - Throws: `badKey` when the public one is not that of the secret, or `curveMissing`.
  public init(publicKey: CurvePublicKey, secret: CurveSecretKey) throws(ZeroMQError) {
    try self.init(secret: secret)
    guard self.publicKey == publicKey else { throw .badKey }
  }

  /// Draws new keys.
  ///
  /// - Throws: `curveMissing`.
  public static func generate() throws(ZeroMQError) -> CurveKeys {
    var publicText = [CChar](repeating: 0, count: 41)
    var secretText = publicText
    guard zmq_curve_keypair(&publicText, &secretText) == 0 else { throw .curveMissing }
    return try CurveKeys(secret: CurveSecretKey(string(secretText)))
  }

  fileprivate static func string(_ text: [CChar]) -> String {
    String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }
}

/// Bytes as printable text.
package enum Z85 {
  /// The text of bytes, whose number must be a multiple of four.
  package static func encode(_ bytes: [UInt8]) -> String {
    var text = [CChar](repeating: 0, count: bytes.count / 4 * 5 + 1)
    zmq_z85_encode(&text, bytes, bytes.count)
    return CurveKeys.string(text)
  }

  /// The bytes of a text; nil when it is none of Z85.
  package static func decode(_ text: String) -> [UInt8]? {
    guard text.utf8.count % 5 == 0, !text.utf8.contains(0) else { return nil }
    var bytes = [UInt8](repeating: 0, count: text.utf8.count / 5 * 4)
    return zmq_z85_decode(&bytes, text) == nil ? nil : bytes
  }
}
