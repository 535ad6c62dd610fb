// Visits the parts of a value in the way that an encoder meets them, and writes nothing.

/// A visitor of one place in a value.
package protocol ValueVisitor {
  /// Looks at a value, and returns whether to visit its parts.
  func visit<Value>(_ value: Value) throws -> Bool
  /// Returns the visitor of a field or, without a key, of an element.
  func inner(_ key: (some CodingKey)?) -> Self
}

/// An encoder for a visitor. It skips texts, integers and times, and whole containers of these.
package struct ValueWalk<Visitor: ValueVisitor>: Encoder, SingleValueEncodingContainer {
  private let visitor: Visitor

  package init(_ visitor: Visitor) { self.visitor = visitor }

  package var codingPath: [any CodingKey] { [] }
  package var userInfo: [CodingUserInfoKey: Any] { StateCoding.userInfo }

  package func encode<Value: Encodable>(_ value: Value) throws {
    let isFloat: Bool = Value.self == Double.self || Value.self == Float.self
    if isFloat || !isPlain(Value.self), try visitor.visit(value), !isFloat { try value.encode(to: self) }
  }

  package func encodeNil() {}
  package func singleValueContainer() -> any SingleValueEncodingContainer { self }
  package func unkeyedContainer() -> any UnkeyedEncodingContainer { Elements(walk: inner(PathKey?.none)) }

  package func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
    KeyedEncodingContainer(Fields<Key>(walk: self))
  }

  private func inner(_ key: (some CodingKey)?) -> ValueWalk { ValueWalk(visitor.inner(key)) }

  private struct Fields<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let walk: ValueWalk
    var codingPath: [any CodingKey] { [] }

    func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
      try walk.inner(key).encode(value)
    }
    func encodeNil(forKey key: Key) {}
    func superEncoder() -> any Encoder { walk.inner(PathKey(stringValue: "super")) }
    func superEncoder(forKey key: Key) -> any Encoder { walk.inner(key) }
    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
      walk.inner(key).unkeyedContainer()
    }

    func nestedContainer<Inner: CodingKey>(keyedBy type: Inner.Type, forKey key: Key)
      -> KeyedEncodingContainer<Inner>
    {
      walk.inner(key).container(keyedBy: type)
    }
  }

  private struct Elements: UnkeyedEncodingContainer {
    let walk: ValueWalk
    var count: Int = 0
    var codingPath: [any CodingKey] { [] }

    private mutating func next() -> ValueWalk {
      count += 1
      return walk
    }

    mutating func encode<Value: Encodable>(_ value: Value) throws { try next().encode(value) }
    mutating func encodeNil() { count += 1 }
    mutating func superEncoder() -> any Encoder { next() }
    mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { next().unkeyedContainer() }

    mutating func nestedContainer<Inner: CodingKey>(keyedBy type: Inner.Type) -> KeyedEncodingContainer<Inner>
    {
      next().container(keyedBy: type)
    }
  }
}

private let plainTypes: [any Sendable.Type] = [
  String.self, Int.self, Bool.self, AlarmTime.self, Int8.self, Int16.self, Int32.self, Int64.self,
  Int128.self, UInt.self, UInt8.self,
  UInt16.self, UInt32.self, UInt64.self, UInt128.self,
]

private func isPlain(_ type: Any.Type) -> Bool {
  plainTypes.contains { $0 == type }
    || (type as? any ValueContainer.Type).map { isPlain($0.keyType) && isPlain($0.elementType) } == true
}
