// Reading a map in pieces while it changes.
//
// A walk returns the records in order of their keys, and then the changes of those that it has passed. It copies only a few
// changes. Of further ones it notes the index in the table, and reads the latest state when their turn comes. So a reader that
// pauses costs some bytes for each key, whatever the values and however often they change.

/// The position of one reader in the map of a node.
package struct TupleWalk: Sendable {
  /// What a walk returns.
  package enum Step: Sendable, Equatable {
    case present(StoredTuple)
    /// Follows the last `present`, once.
    case upToDate
    /// With the kind `forgotten`, the map has no record of the key any more.
    case changed(TupleChangeKind, StoredTuple)
  }

  /// What a reader wants.
  package enum Purpose: Sendable, Equatable {
    /// Tuples as applications see them.
    case tuples(renewals: Bool)
    /// All records, as a store keeps them.
    case records
  }

  private let prefix: [UInt8]
  private let isOneKey: Bool
  private let purpose: Purpose
  /// The last key that was passed.
  private var last: [UInt8]?
  private var isListing: Bool = true
  /// Changes that were copied, and their memory. They precede those of `places`.
  private var copies: ArraySlice<(kind: TupleChangeKind, record: StoredTuple)> = []
  private var copiedBytes: Int = 0
  /// The indexes of changed entries in the order of their first change, and the latest change by index.
  private var places: ArraySlice<UInt32> = []
  private var kinds: [TupleChangeKind?] = []
  /// Whether changes were dropped, because too many unread keys have left the map. The walk is over then.
  package private(set) var isOverrun: Bool = false

  /// The memory of copies from which on changes are merged. Chosen here: a reader that keeps up sees every state.
  private static var mergingBytes: Int { 64 << 10 }
  /// The most memory of copies. Chosen here: 15,000 short keys whose tombstones were released unread.
  private static var copyLimit: Int { 2 << 20 }

  /// Creates a walk over the keys that begin with a prefix, or over that key alone.
  package init(prefix: [UInt8], isOneKey: Bool = false, _ purpose: Purpose) {
    (self.prefix, self.isOneKey, self.purpose) = (prefix, isOneKey, purpose)
  }

  /// Whether the steps so far add up to the present map.
  package var isLevel: Bool { !isListing && copies.isEmpty && places.isEmpty && !isOverrun }

  /// Returns the next steps, until they take `bytes` of memory. There may be none although the walk is not level.
  ///
  /// All changes of the node must have been passed to `note`.
  package mutating func next(bytes: Int, of node: borrowing Node) -> [Step] {
    var steps: [Step] = []
    var room: Int = bytes
    if isListing { list(node.tuples.table, room: &room, into: &steps) }
    while !isListing, room > 0, let (kind, record) = nextChange(in: node.tuples.table) {
      steps.append(.changed(kind, record))
      room -= record.memory
    }
    // A slice keeps what was removed from its front.
    if isLevel { (copies, places) = ([], []) }
    return steps
  }

  private mutating func list(_ table: borrowing TupleTable, room: inout Int, into steps: inout [Step]) {
    var passed: Int?
    var isDone: Bool = true
    if isOneKey {
      passed = prefix.withUnsafeBytes { table.find($0) }
      if let passed, table.isVisible(passed) { steps.append(.present(table.stored(passed))) }
    } else {
      isDone = table.visit(prefix: prefix, after: last) { [purpose] place in
        let record: StoredTuple = table.stored(place)
        if purpose == .records || table.isVisible(place) { steps.append(.present(record)) }
        (passed, room) = (place, room - record.memory)
        return room > 0
      }
    }
    if let passed { last = Array(table.key(passed)) }
    guard isDone else { return }
    isListing = false
    steps.append(.upToDate)
  }

  private mutating func nextChange(in table: borrowing TupleTable) -> (TupleChangeKind, StoredTuple)? {
    if let copy = copies.popFirst() {
      copiedBytes -= copy.record.memory
      return copy
    }
    while let place = places.popFirst().map({ Int($0) }) {
      guard let kind = kinds[place].take() else { continue }
      var record: StoredTuple = table.stored(place)
      guard !table.isVisible(place) else { return (kind == .renewed ? kind : .published, record) }
      if purpose != .records { record.tuple.value = [] }
      return (kind.ofAbsence, record)
    }
    return nil
  }
}

// Changes.
extension TupleWalk {
  /// Records the changes of a node, before they are removed from their buffer.
  package mutating func note(_ changes: borrowing ChangeBuffer, of node: borrowing Node) {
    for index in 0..<changes.count where !isOverrun && hasPassed(changes.key(index)) {
      let change: ChangeBuffer.Record = changes.record(index)
      guard !change.isRemovedKey else { continue }
      if change.kind == .forgotten {
        didForget(index, of: changes)
      } else if change.isTold || purpose == .records && change.isStored {
        didChange(index, of: changes, at: node.tuples.table.find(changes.key(index)))
      }
    }
  }

  private func hasPassed(_ key: UnsafeRawBufferPointer) -> Bool {
    guard key.starts(with: prefix), !isOneKey || key.count == prefix.count else { return false }
    return !isListing || last?.lexicographicallyPrecedes(key) == false
  }

  /// - Parameter place: The index of the key's entry; nil when a later change has freed it.
  private mutating func didChange(_ index: Int, of changes: borrowing ChangeBuffer, at place: Int?) {
    let kind: TupleChangeKind = changes.record(index).kind
    if let place, place < kinds.count, let earlier = kinds[place] {
      // A new value that has not been read stays new when it is renewed.
      kinds[place] = kind == .renewed && earlier != .renewed ? .published : kind
      return
    }
    guard kind != .renewed || purpose != .tuples(renewals: false) else { return }
    guard let place else { return copy(index, of: changes, as: purpose == .records ? .forgotten : kind) }
    if purpose != .records, places.isEmpty, copiedBytes + changes.value(index).count < Self.mergingBytes {
      return copy(index, of: changes, as: kind)
    }
    if place >= kinds.count { kinds += repeatElement(nil, count: place + 1 - kinds.count) }
    kinds[place] = kind
    places.append(UInt32(truncatingIfNeeded: place))
  }

  /// Copies an unread change whose entry is freed. A tombstone that a reader has got does it no harm.
  private mutating func didForget(_ index: Int, of changes: borrowing ChangeBuffer) {
    let change: ChangeBuffer.Record = changes.record(index)
    let unread: TupleChangeKind? = Int(change.place) < kinds.count ? kinds[Int(change.place)].take() : nil
    if purpose == .records {
      if unread != nil || !change.isTombstone { copy(index, of: changes, as: .forgotten) }
    } else if let unread {
      copy(index, of: changes, as: unread.ofAbsence)
    }
  }

  private mutating func copy(_ index: Int, of changes: borrowing ChangeBuffer, as kind: TupleChangeKind) {
    let change: ChangeBuffer.Record = changes.record(index)
    let tuple: Tuple = Tuple(
      key: Array(changes.key(index)), value: kind == .forgotten ? [] : Array(changes.value(index)),
      version: change.version, expiresAt: change.expiresAt == 0 ? nil : change.expiresAt,
      isEphemeral: change.isEphemeral)
    let record: StoredTuple = StoredTuple(tuple, isTombstone: change.isTombstone)
    copies.append((kind, record))
    copiedBytes += record.memory
    guard copiedBytes > Self.copyLimit else { return }
    (copies, places, kinds, isOverrun) = ([], [], [], true)
  }
}

extension TupleChangeKind {
  /// The kind as that of a tuple that is gone.
  fileprivate var ofAbsence: TupleChangeKind { self == .published || self == .renewed ? .removed : self }
}

extension StoredTuple {
  /// About the memory of this copy.
  package var memory: Int { tuple.key.count + tuple.value.count + 128 }
}
