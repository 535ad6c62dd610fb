// Changes of tuples, as applications read them.

import GrapevineCore

extension Tuple {
  /// The key as one that can be shown, compared and used in a set.
  public var name: TupleKey { TupleKey(key) }

  /// The key as text; nil when it is not UTF-8.
  public var keyText: String? { String(validating: key, as: UTF8.self) }

  /// The value as text; nil when it is not UTF-8.
  public var text: String? { String(validating: value, as: UTF8.self) }

  /// Decodes the value as a `Codable` type that was published with `encoding:`.
  ///
  /// - Throws: `CodingFailure` when it is none.
  public func decoded<Value: Decodable>(as type: Value.Type) throws(CodingFailure) -> Value {
    try BinaryCoding.decode(type, from: value)
  }
}

/// A change of a tuple.
public struct TupleChange: Sendable, Equatable {
  /// The kind of change: `published`, `renewed`, `removed`, `expired` or `departed`.
  public var kind: TupleChangeKind
  /// The tuple after the change. When it is gone, its value is empty and its version that of the removal, or for one
  /// that expired or departed its last.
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

/// An element of a watch of tuples.
public enum TupleNews: Sendable, Equatable {
  /// A tuple that was there when the watch began, or a later state of it; before `upToDate`.
  case present(Tuple)
  /// All tuples that existed when the watch began have been returned. This is sent once.
  case upToDate
  /// Something changed since; after `upToDate`.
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
  /// Key and value, such as `service/web = 10.0.0.4:80`; bytes that are no text as hexadecimal digits.
  public var description: String { "\(name) = \(TupleKey(value))" }
}

/// Which tuples are watched.
public enum TupleScope: Sendable, Hashable {
  /// All.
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

  /// Whether tuples of this key are watched.
  func contains(_ key: UnsafeRawBufferPointer) -> Bool {
    switch self {
    case .everything: true
    case .prefix(let prefix): key.starts(with: prefix.bytes)
    case .key(let only): key.elementsEqual(only.bytes)
    }
  }
}

/// When a write of a tuple returns.
public enum TupleAcknowledgement: Sendable, Hashable {
  /// When the node has accepted it: the tuple applies locally, and is being sent to others.
  case taken
  /// When it is also on this node's disk. Without a store the same as `taken`.
  case stored
}
