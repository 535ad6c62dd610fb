// Finds the stored fields that this version of a program does not know, and that its next save would erase.

/// A stored value that can drop fields on purpose.
///
/// A host refuses to load any stored value that has a field, at any depth, that the host's type would not save
/// again. An older version of your program therefore never erases a newer version's fields. To remove or rename
/// a field, conform its type to this protocol, and list the old name in ``droppedFields``.
public protocol StoredValue: Codable, Sendable {
  /// The names of the fields that you have removed or renamed on purpose, in this type or its parts; none by default.
  static var droppedFields: Set<String> { get }
}

extension StoredValue {
  /// No field may be dropped.
  public static var droppedFields: Set<String> { [] }
}

/// A decoded value, and the fields that it has lost. It works with any decoder, since a store chooses its own format.
struct InspectedValue<Value: Codable & Sendable>: Codable, Sendable {
  let value: Value
  /// The fields that a save would erase, without the `droppedFields`. Nil when the value cannot be encoded again.
  let lostFields: Set<String>?

  init(unchecked value: Value) { (self.value, lostFields) = (value, []) }

  init(from decoder: any Decoder) throws {
    value = try decoder.singleValueContainer().decode(Value.self)
    var bytes: [UInt8] = []
    guard (try? BinaryCoding.encode(value, appendingTo: &bytes, context: StateCoding.context)) != nil else {
      lostFields = nil
      return
    }
    let known = FieldTree()
    _ = bytes.withUnsafeBytes { known.add(CBORView(bytes: $0), at: 0) }
    known.findUnknown(in: decoder)
    var lost: Set<String> = []
    known.collect(into: &lost)
    // Most values have lost nothing, and need no second walk to find the `droppedFields`.
    if !lost.isEmpty {
      try ValueWalk(known).encode(value)
      lost = []
      known.collect(into: &lost)
    }
    lostFields = lost
  }

  func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
}

/// The names of a value's fields. All elements of an array share a tree, since a set has no order.
private final class FieldTree {
  private var fields: [String: FieldTree]?
  private var elements: FieldTree?
  /// How many more maps the value has here than the stored item, and how many more times it has this field.
  private var surplus: (maps: Int, uses: Int) = (0, 0)
  /// The stored item's fields that are not null, and not in this tree.
  private var unknown: Set<String> = []
  /// The `droppedFields` of the `StoredValue` that begins here.
  private var droppedFields: Set<String> = []

  private var hasFields: Bool { fields != nil || elements?.hasFields == true }

  /// Adds the fields of an item, and returns the offset after it.
  func add(_ view: CBORView, at start: Int) -> Int {
    guard let head = view.content(at: start), head.major == .map || head.major == .array else {
      return view.end(of: start)
    }
    var offset: Int = head.next
    guard head.major == .map else {
      let tree: FieldTree = elements ?? FieldTree()
      for _ in 0..<head.count { offset = tree.add(view, at: offset) }
      elements = tree
      return offset
    }
    if fields == nil { fields = [:] }
    surplus.maps += 1
    for _ in 0..<head.count {
      guard let key = view.head(at: offset) else { break }
      let name: String = view.text(at: key.next, count: key.count)
      let tree: FieldTree = fields?[name] ?? FieldTree()
      offset = tree.add(view, at: key.next + key.count)
      tree.surplus.uses += 1
      fields?[name] = tree
    }
    return offset
  }

  /// Compares a stored item with this tree.
  func findUnknown(in decoder: any Decoder) {
    if let fields, let map = try? decoder.container(keyedBy: PathKey.self) {
      surplus.maps -= 1
      for key in map.allKeys where (try? map.decodeNil(forKey: key)) != true {
        guard let tree = fields[key.stringValue] else {
          unknown.insert(key.stringValue)
          continue
        }
        tree.surplus.uses -= 1
        if tree.hasFields, let inner = try? map.superDecoder(forKey: key) {
          tree.findUnknown(in: inner)
        }
      }
    } else if let elements, elements.hasFields, var array = try? decoder.unkeyedContainer() {
      while !array.isAtEnd, let inner = try? array.superDecoder() {
        elements.findUnknown(in: inner)
      }
    }
  }

  /// Collects the unknown fields, and the fields that only some elements of an array have lost, since the elements have different types.
  func collect(into lost: inout Set<String>, dropping outer: Set<String> = []) {
    let dropped: Set<String> = droppedFields.union(outer)
    var names: Set<String> = unknown
    elements?.collect(into: &lost, dropping: dropped)
    for (name, tree) in fields ?? [:] {
      if surplus.maps == 0, tree.surplus.uses < 0 { names.insert(name) }
      tree.collect(into: &lost, dropping: dropped)
    }
    lost.formUnion(names.subtracting(dropped))
  }
}

extension FieldTree: ValueVisitor {
  func visit<Value>(_ value: Value) -> Bool {
    if let type = Value.self as? any StoredValue.Type {
      droppedFields.formUnion(type.droppedFields)
    }
    return hasFields
  }

  func inner(_ key: (some CodingKey)?) -> FieldTree {
    (key.map { fields?[$0.stringValue] } ?? elements) ?? FieldTree()
  }
}
