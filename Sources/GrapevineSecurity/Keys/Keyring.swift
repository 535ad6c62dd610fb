// The keys of a cluster at one member: one seals, all open.

import CGrapevineSodium

/// A few cluster keys, of which one seals and all open.
///
/// A cluster changes its key without losing a frame in three steps, each finished at all members before the next:
/// `install` the new key, `use` it, `retire` the old one.
public struct Keyring: ~Copyable, Sendable {
  /// The greatest number of keys.
  public static let capacity = 8
  /// How many retired keys are remembered; beyond that, the oldest is evicted.
  static let retiredCapacity = 1_024

  /// For each slot the key, then the key derived from it for frames.
  private let secrets: SecretMemory
  /// The key of each slot, which keeps its slot until it is retired.
  private var slots = [KeyID?](repeating: nil, count: capacity)
  /// The slot of the key that seals.
  private(set) var sealingSlot: Int?
  private var retired: [KeyID] = []

  private static var slotLength: Int { ClusterKey.length + ClusterKey.frameKeyLength }

  /// Creates an empty keyring.
  public init() throws(SecurityError) {
    secrets = try SecretMemory(count: Self.capacity * Self.slotLength)
  }

  /// The names of the keys.
  public var ids: [KeyID] { slots.compactMap { $0 } }

  /// The name of the key that seals; nil only while there is none.
  public var sealing: KeyID? { sealingSlot.flatMap { slots[$0] } }

  /// Adds a key, which opens from now on. The first key of a keyring also seals.
  ///
  /// - Returns: Whether it is new; a key that is there already changes nothing.
  /// - Throws: `keyringFull`, or `keyRetired` for a key that was retired: old frames under it could be replayed.
  @discardableResult
  public mutating func install(_ key: consuming ClusterKey) throws(SecurityError) -> Bool {
    let id = key.id
    guard !slots.contains(id) else { return false }
    guard !retired.contains(id) else {
      throw SecurityError(
        .keyRetired,
        "the key \(id) was retired, and reinstalling it would let old frames be replayed: install a new key")
    }
    guard let slot = slots.firstIndex(of: nil) else {
      throw SecurityError(
        .keyringFull, "the keyring holds \(Self.capacity) keys already: retire one that is not used any more")
    }
    let memory = secrets.pointer(at: slot * Self.slotLength)
    memory.update(from: key.secret.pointer(), count: ClusterKey.length)
    key.deriveFrameKey(into: memory + ClusterKey.length)
    slots[slot] = id
    if sealingSlot == nil { sealingSlot = slot }
    return true
  }

  /// Seals with this key from now on; do so once every member has it.
  ///
  /// - Throws: `unknownKey`.
  public mutating func use(_ id: KeyID) throws(SecurityError) {
    sealingSlot = try slot(of: id)
  }

  /// Removes and zeroes a key, so that its frames no longer open; do so once every member seals with another.
  ///
  /// - Throws: `unknownKey`, or `keyInUse` when it is the one that seals.
  public mutating func retire(_ id: KeyID) throws(SecurityError) {
    let slot = try slot(of: id)
    guard slot != sealingSlot else {
      throw SecurityError(.keyInUse, "the key \(id) is in use for encryption: switch to another key first")
    }
    sodium_memzero(secrets.base + slot * Self.slotLength, Self.slotLength)
    slots[slot] = nil
    if retired.count == Self.retiredCapacity { retired.removeFirst() }
    retired.append(id)
  }

  /// Takes the place of another keyring: its retired keys stay retired, and those that this one lacks are retired too.
  ///
  /// - Throws: `keyRetired` when this one, which was read from a file, has a retired key.
  mutating func succeed(_ other: borrowing Keyring, from file: String) throws(SecurityError) {
    let (own, before) = (ids, other.retired)
    if let id = own.first(where: before.contains) {
      throw SecurityError(
        .keyRetired, "\(file) has the retired key \(id): restore the current keys before the next start")
    }
    retired = (before + other.ids.filter { !own.contains($0) }).suffix(Self.retiredCapacity)
  }

  /// Returns a keyring with the same keys in the same slots, for another owner.
  func copy() throws(SecurityError) -> Keyring {
    var copy = try Keyring()
    copy.secrets.bytes.copyMemory(from: UnsafeRawBufferPointer(secrets.bytes))
    copy.slots = slots
    copy.sealingSlot = sealingSlot
    copy.retired = retired
    return copy
  }

  /// Returns a copy of one key.
  ///
  /// - Throws: `unknownKey`, `memory`.
  func copy(of id: KeyID) throws(SecurityError) -> ClusterKey {
    try ClusterKey(bytes: clusterKey(at: slot(of: id)).bytes)
  }

  func slot(of id: KeyID) throws(SecurityError) -> Int {
    guard let slot = slots.firstIndex(of: id) else {
      throw SecurityError(.unknownKey, "the keyring has no key \(id): install it first")
    }
    return slot
  }

  /// Returns the name of a slot's key; nil when the slot is empty.
  func id(at slot: Int) -> KeyID? { slots[slot] }

  /// Returns the first slot from `start` on whose key has this hint.
  @inline(__always)
  func slot(hint: UInt8, from start: Int) -> Int? {
    var slot = start
    while slot < Self.capacity {
      if let id = slots[slot], id.hint == hint { return slot }
      slot += 1
    }
    return nil
  }

  /// Returns the derived key that seals frames; the slot must have a key.
  @inline(__always)
  func frameKey(at slot: Int) -> UnsafePointer<UInt8> {
    UnsafePointer(secrets.pointer(at: slot * Self.slotLength + ClusterKey.length))
  }

  /// Returns the cluster key, to write it to a file; the slot must have a key.
  func clusterKey(at slot: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(start: secrets.base + slot * Self.slotLength, count: ClusterKey.length)
  }
}
