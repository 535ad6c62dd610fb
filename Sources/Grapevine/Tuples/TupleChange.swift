// Changes of tuples, as applications read them.

import GrapevineCore

extension Tuple {
  /// The key as a `TupleKey`, which you can print, compare and hash.
  public var name: TupleKey { TupleKey(key) }

  /// The key as text; nil when it is not UTF-8.
  public var keyText: String? { String(validating: key, as: UTF8.self) }

  /// The value as text; nil when it is not UTF-8.
  public var text: String? { String(validating: value, as: UTF8.self) }

  /// Decodes a `Codable` value that was published with `encoding:`.
  ///
  /// - Throws: `CodingFailure` if the value cannot be decoded as this type.
  public func decoded<Value: Decodable>(as type: Value.Type) throws(CodingFailure) -> Value {
    try BinaryCoding.decode(type, from: value)
  }
}

/// A change to a tuple.
public struct TupleChange: Sendable, Equatable {
  /// The kind of change: `published`, `renewed`, `removed`, `expired` or `departed`.
  public var kind: TupleChangeKind
  /// The tuple after the change.
  ///
  /// If the tuple no longer exists, its value is empty. A removed tuple carries the version of the removal,
  /// and an expired or departed tuple carries its last version.
  public var tuple: Tuple

  /// Creates a change.
  public init(kind: TupleChangeKind, tuple: Tuple) {
    self.kind = kind
    self.tuple = tuple
  }

  /// The key.
  public var key: TupleKey { tuple.name }
  /// Whether the tuple has a value after the change.
  public var isPresent: Bool { kind == .published || kind == .renewed }
}

/// An element of a watch: first the current tuples, then `upToDate`, and then changes.
public enum TupleNews: Sendable, Equatable {
  /// A tuple that existed when the watch started, possibly with a newer value. These elements precede
  /// `upToDate`.
  case present(Tuple)
  /// Marks the end of the initial tuples. It occurs once.
  case upToDate
  /// A later change. These elements follow `upToDate`.
  case changed(TupleChange)
}

// As people read it; control characters are not printed.
extension TupleChange: CustomStringConvertible {
  /// Such as `published service/web = 10.0.0.4:80` or `expired service/web`.
  public var description: String { isPresent ? "\(kind) \(tuple)" : "\(kind) \(key)" }
}

extension TupleNews: CustomStringConvertible {
  /// A line such as `service/web = 10.0.0.4:80` or `up to date`, or the text of a change.
  public var description: String {
    switch self {
    case .present(let tuple): tuple.description
    case .upToDate: "up to date"
    case .changed(let change): change.description
    }
  }
}

extension Tuple: CustomStringConvertible {
  /// The key and value, such as `service/web = 10.0.0.4:80`. Binary data appears in hexadecimal.
  public var description: String { "\(name) = \(TupleKey(value))" }
}

/// The keys that a watch covers.
public enum TupleScope: Sendable, Hashable {
  /// All tuples.
  case everything
  /// Tuples with keys that begin with these bytes.
  case prefix(TupleKey)
  /// The tuple with this key.
  case key(TupleKey)

  /// The bytes that a key must begin with.
  var start: [UInt8] {
    switch self {
    case .everything: []
    case .prefix(let key), .key(let key): key.bytes
    }
  }

  var isOneKey: Bool { if case .key = self { true } else { false } }

  /// Whether tuples of this key are watched.
  func contains(_ key: UnsafeRawBufferPointer) -> Bool {
    switch self {
    case .everything: true
    case .prefix(let prefix): key.starts(with: prefix.bytes)
    case .key(let only): key.elementsEqual(only.bytes)
    }
  }
}

/// How far a write must progress before `publish` or `remove` returns.
public enum TupleAcknowledgement: Sendable, Hashable {
  /// The write is applied on this node, and is being sent to the other members.
  case taken
  /// The write is also on this node's disk. Without a store, this is the same as `taken`.
  case stored
}
