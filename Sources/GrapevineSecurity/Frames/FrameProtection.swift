// Sealing and opening frames with a cluster's keys.

import CGrapevineSodium
import GrapevineCore

/// Seals and opens the frames of one run of a member. It holds the keyring, this run's counter, and the
/// counters received from others.
///
/// It uses no clocks or sockets; one loop owns it. Sealing and opening allocate nothing. After a fork, only
/// one of the two processes may keep using it: both would seal under the same counters.
///
/// All members share the cluster key, and each can seal as any sender. The key keeps strangers out;
/// `MemberIdentity` distinguishes members.
///
/// Pass the receiver's run as context where it is known: the frame then opens nowhere else.
///
/// ```swift
/// import GrapevineSecurity
///
/// var frames = try FrameProtection(keyring: KeyFile.read("/var/lib/grapevine/keys"))  // one for each run and stream
/// let frame = UnsafeMutableRawBufferPointer.allocate(byteCount: 1_200, alignment: 1)
/// let receiver: UInt64 = 7                                                        // its run
/// let length = try Array("hello".utf8).withUnsafeBytes { try frames.seal($0, into: frame, context: receiver) }
///
/// let datagram = UnsafeMutableRawBufferPointer(rebasing: frame[..<length])        // at the receiver
/// switch frames.open(datagram, context: receiver) {                               // decrypts in place
/// case .sealed(let payload, let sender, _): print(sender, String(decoding: datagram[payload], as: UTF8.self))
/// case .plain: print("not sealed")                                                // only where the policy accepts it
/// case .refused(let reason): print(reason)                                        // counted in frames.counters
/// }
/// ```
public struct FrameProtection: ~Copyable, @unchecked Sendable {
  /// The default number of remembered senders, the same as `MembershipRules.capacity`. A full table needs 2.8
  /// MB.
  public static let defaultSenders = 16_384
  /// The own identities that a run remembers, to refuse its own frames. Each lasts for 2^32 frames.
  static let identitiesMax = 64

  private var keyring: Keyring
  private var ciphers = FrameCiphers()
  private(set) var windows: ReplayWindows
  /// The last frame that was authentic, and refused because its sender has no window.
  private(set) var unknown: (header: SealedHeader, payload: Range<Int>, keySlot: Int)?
  /// Whether plain and sealed frames are accepted.
  public var policy: PlaintextPolicy
  /// Counts of frames sealed, opened and refused.
  public private(set) var counters = FrameCounters()

  /// The identities under which this run seals; the last is the present one.
  private var identities: [MemberID]
  private var counter: UInt64
  /// The nonce and associated data of the current frame.
  private let scratch: FixedTable<UInt8>
  private static var associatedStart: Int { 16 }

  /// Begins a run with a new random identity, so that nonces never repeat.
  ///
  /// - Parameters:
  ///   - keyring: The keys of the cluster.
  ///   - policy: Whether plain and sealed frames are accepted.
  ///   - senders: The number of other runs to remember, each in 176 bytes or less; at most 2^24. Further runs are refused until a
  ///     key is retired. Only the transport of a node can make room, since that takes an exchange with the sender.
  /// - Throws: `memory`, or `library` when OpenSSL lacks the cipher.
  public init(
    keyring: consuming Keyring, policy: PlaintextPolicy = .sealedOnly, senders: Int = defaultSenders
  ) throws(SecurityError) {
    try self.init(keyring: keyring, policy: policy, senders: senders, sender: Self.drawIdentity(), counter: 0)
  }

  /// Begins with a fixed identity and counter, for tests: two runs with the same identity would repeat
  /// nonces.
  init(
    keyring: consuming Keyring, policy: PlaintextPolicy, senders: Int, sender: MemberID, counter: UInt64
  ) throws(SecurityError) {
    self.keyring = keyring
    self.policy = policy
    windows = ReplayWindows(capacity: senders, seed: Self.drawIdentity().value)
    identities = [sender]
    identities.reserveCapacity(Self.identitiesMax)
    self.counter = counter
    scratch = FixedTable(count: Self.associatedStart + SealedFrame.associatedMax)
    for slot in 0..<Keyring.capacity where self.keyring.id(at: slot) != nil {
      try ciphers.set(slot, key: self.keyring.frameKey(at: slot))
    }
  }

  /// Returns 64 bits from the system's random source. The chance of a collision among n runs under one key is
  /// n²/2^65: 3 in 10^12 for ten thousand runs.
  private static func drawIdentity() -> MemberID {
    var value: UInt64 = 0
    randombytes_buf(&value, MemoryLayout<UInt64>.size)
    return MemberID(value)
  }

  /// The identity that frames are sealed under now; it changes after 2^32 frames.
  public var sender: MemberID { identities[identities.count - 1] }

  /// How many runs of others are remembered.
  public var senders: Int { windows.count }

  /// Returns the memory in bytes needed to remember `senders` other runs.
  public static func memoryBound(senders: Int = defaultSenders) -> Int {
    ReplayWindows.bytes(capacity: senders)
  }

  // MARK: Keys

  /// The names of the keys.
  public var keys: [KeyID] { keyring.ids }

  /// The name of the key that seals.
  public var sealingKey: KeyID? { keyring.sealing }

  /// Adds a key, which opens from now on: `Keyring.install`.
  @discardableResult
  public mutating func install(_ key: consuming ClusterKey) throws(SecurityError) -> Bool {
    let id = key.id
    guard try keyring.install(key) else { return false }
    let slot = try keyring.slot(of: id)
    try ciphers.set(slot, key: keyring.frameKey(at: slot))
    return true
  }

  /// Seals with this key from now on: `Keyring.use`.
  public mutating func use(_ id: KeyID) throws(SecurityError) { try keyring.use(id) }

  /// Removes a key: `Keyring.retire`. Senders whose frames were received only under this key are removed too.
  public mutating func retire(_ id: KeyID) throws(SecurityError) {
    let slot = try keyring.slot(of: id)
    try keyring.retire(id)
    ciphers.clear(slot)
    windows.forget(keySlot: slot)
  }

  /// Adopts the keys of another keyring, and retires keys that it lacks.
  ///
  /// - Throws: `memory`, or `keyRetired` for a key that was retired here; the changes before the error stay.
  mutating func adopt(_ other: borrowing Keyring) throws(SecurityError) {
    let wanted = other.ids
    for id in keyring.ids where !wanted.contains(id) && id != keyring.sealing { try retire(id) }
    // When the keyring is full, a slot becomes free once the old sealing key can be retired.
    for round in 0..<2 {
      for id in wanted where !keyring.ids.contains(id) && (round > 0 || keyring.ids.count < Keyring.capacity)
      {
        try install(other.copy(of: id))
      }
      guard round == 0, let sealing = other.sealing, keyring.ids.contains(sealing) else { continue }
      try use(sealing)
      for id in keyring.ids where !wanted.contains(id) { try retire(id) }
    }
    if let sealing = other.sealing { try use(sealing) }
  }

  /// Writes the keys to a file: `KeyFile.write`.
  public func writeKeys(to path: String) throws(SecurityError) { try KeyFile.write(keyring, to: path) }

  // MARK: Sealing

  /// Seals a payload of any length into a frame. It ignores the policy: check `policy.seals` first.
  ///
  /// - Parameters:
  ///   - payload: The bytes to seal. They must not overlap `frame`.
  ///   - frame: The memory for the frame: `SealedFrame.overhead` bytes more than the payload are always enough.
  ///   - context: A number that both ends know and that is not sent: the frame opens only with the same one. With the
  ///     receiver's run as context, it cannot be replayed to other members, or to the receiver's next run.
  /// - Returns: The length of the frame.
  /// - Throws: `noSealingKey` or `buffer`.
  public mutating func seal(
    _ payload: UnsafeRawBufferPointer, into frame: UnsafeMutableRawBufferPointer, context: UInt64 = 0
  ) throws(SecurityError) -> Int {
    guard let slot = keyring.sealingSlot, let key = keyring.id(at: slot) else {
      throw SecurityError(.noSealingKey, "the keyring is empty: install a key")
    }
    if counter > UInt64(UInt32.max) { takeNewIdentity() }
    let header = SealedHeader(
      keyHint: key.hint, sender: sender, counter: UInt32(truncatingIfNeeded: counter))
    let length = header.length + payload.count + SealedFrame.tagLength
    guard let base = frame.baseAddress, frame.count >= length, !overlap(payload, frame) else {
      throw SecurityError(
        .buffer, "the frame needs \(length) bytes apart from the payload, not \(frame.count)")
    }
    header.write(to: base)
    let body = (base + header.length).assumingMemoryBound(to: UInt8.self)
    prepare(header, UnsafeRawPointer(base), context: context)
    // The counter is spent even if the cipher fails, which only a lack of memory could cause.
    defer { counter += 1 }
    guard
      ciphers.seal(
        slot, nonce: scratch.pointer(at: 0), associated: scratch.pointer(at: Self.associatedStart),
        header.length + 8, payload.baseAddress?.assumingMemoryBound(to: UInt8.self), payload.count, to: body)
    else { throw SecurityError(.library, "OpenSSL could not encrypt a frame") }
    counters.sealed &+= 1
    return length
  }

  private mutating func takeNewIdentity() {
    if identities.count == Self.identitiesMax { identities.removeFirst() }
    identities.append(Self.drawIdentity())
    counter = 0
  }

  /// Continues under a new identity, since a copy of this process may have used the next counters.
  ///
  /// - Parameter salt: Differs between copies, whose random sources may be copies too.
  mutating func renewIdentity(salt: UInt64) {
    identities[identities.count - 1] = MemberID(Self.drawIdentity().value ^ salt)
    counter = 0
  }

  /// Uses up the counters of the present identity, for tests.
  mutating func skipCounters() { counter = UInt64(UInt32.max) + 1 }

  @inline(__always)
  private func overlap(_ payload: UnsafeRawBufferPointer, _ frame: UnsafeMutableRawBufferPointer) -> Bool {
    guard let payloadStart = payload.baseAddress, let frameStart = frame.baseAddress, payload.count > 0 else {
      return false
    }
    let start = UnsafeRawPointer(frameStart)
    return payloadStart < start + frame.count && start < payloadStart + payload.count
  }

  /// Writes the nonce and the associated data to the buffer that OpenSSL reads.
  @inline(__always)
  private func prepare(_ header: SealedHeader, _ bytes: UnsafeRawPointer, context: UInt64) {
    let nonce = UnsafeMutableRawPointer(scratch.pointer(at: 0))
    nonce.storeBytes(of: header.sender.value.bigEndian, as: UInt64.self)
    nonce.storeBytes(of: header.counter.bigEndian, toByteOffset: 8, as: UInt32.self)
    let associated = nonce + Self.associatedStart
    associated.copyMemory(from: bytes, byteCount: header.length)
    associated.storeBytes(of: context.bigEndian, toByteOffset: header.length, as: UInt64.self)
  }

  // MARK: Opening

  /// Authenticates a received frame, and decrypts it in place.
  ///
  /// It handles arbitrary bytes, and returns a frame or the reason for refusing it. A frame that is not
  /// authentic changes nothing but a counter.
  ///
  /// - Parameters:
  ///   - frame: The whole frame.
  ///   - context: The number that the sender sealed it with.
  public mutating func open(_ frame: UnsafeMutableRawBufferPointer, context: UInt64 = 0) -> OpenedFrame {
    open(UnsafeRawBufferPointer(frame), into: frame, context: context)
  }

  /// Authenticates a received frame, and decrypts it into other memory.
  ///
  /// - Parameters:
  ///   - frame: The whole frame, which is not modified.
  ///   - output: As long as the frame; the payload is written to the same offsets as in the frame.
  ///   - context: The number that the sender sealed it with.
  public mutating func open(
    _ frame: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer, context: UInt64 = 0
  ) -> OpenedFrame {
    do throws(FrameRefusal) {
      guard output.count >= frame.count, let target = output.baseAddress else { throw .malformed }
      guard let first = frame.first else { throw .malformed }
      guard SealedFrame.isSealed(firstByte: first) else {
        guard policy.acceptsPlain else { throw .plain }
        counters.plain &+= 1
        return .plain
      }
      guard policy.acceptsSealed else { throw .sealed }
      let opened = try openSealed(frame, target, context)
      counters.opened &+= 1
      return opened
    } catch {
      counters.refuse(error)
      return .refused(error)
    }
  }

  /// Decrypts a frame that this run has sealed without a context, and returns where its payload is in `output`.
  mutating func openOwn(_ frame: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Range<
    Int
  >? {
    guard let header = SealedHeader(frame), header.sender == sender, output.count >= frame.count,
      let base = frame.baseAddress, let target = output.baseAddress
    else { return nil }
    prepare(header, base, context: 0)
    let payload: Range<Int> = header.length..<(frame.count - SealedFrame.tagLength)
    return (try? decrypt(base, payload, header, to: target)) == nil ? nil : payload
  }

  private mutating func openSealed(
    _ frame: UnsafeRawBufferPointer, _ target: UnsafeMutableRawPointer, _ context: UInt64
  ) throws(FrameRefusal) -> OpenedFrame {
    guard let header = SealedHeader(frame), let base = frame.baseAddress else { throw .malformed }
    for identity in identities where identity == header.sender { throw .reflected }
    // Cheap checks of the header precede decryption. They change nothing, since the header is not
    // authenticated yet.
    let place = windows.place(of: header.sender)
    if let place {
      switch windows.judge(header.counter, at: place) {
      case .fresh: break
      case .replayed: throw .replayed
      case .tooOld: throw .tooOld
      }
    }
    prepare(header, base, context: context)
    let payload = header.length..<(frame.count - SealedFrame.tagLength)
    let slot = try decrypt(base, payload, header, to: target)
    if let place { windows.record(header.counter, keySlot: slot, at: place) }
    guard let place = place ?? windows.enter(header.sender, counter: header.counter, keySlot: slot) else {
      unknown = (header, payload, slot)
      throw .tooManySenders
    }
    windows.identify(
      place, by: UnsafeRawBufferPointer(start: target + payload.lowerBound, count: payload.count))
    guard let key = keyring.id(at: slot) else { throw .unknownKey }
    return .sealed(payload, sender: header.sender, key: key)
  }

  /// Gives the sender of `unknown` a window, and returns whether there was room.
  mutating func admit(as run: MemberID, isLiving: (MemberID) -> Bool) -> Bool {
    guard let (header, _, slot) = unknown.take() else { return false }
    return windows.admit(header.sender, run: run, counter: header.counter, keySlot: slot, isLiving: isLiving)
  }

  /// Decrypts with the key that matches the hint, and returns its slot.
  @inline(__always)
  private func decrypt(
    _ base: UnsafeRawPointer, _ payload: Range<Int>, _ header: SealedHeader,
    to target: UnsafeMutableRawPointer
  ) throws(FrameRefusal) -> Int {
    guard let first = keyring.slot(hint: header.keyHint, from: 0) else { throw .unknownKey }
    let body = (base + payload.lowerBound).assumingMemoryBound(to: UInt8.self)
    let output = (target + payload.lowerBound).assumingMemoryBound(to: UInt8.self)
    var slot = first
    while true {
      let isOpen = ciphers.open(
        slot, nonce: scratch.pointer(at: 0), associated: scratch.pointer(at: Self.associatedStart),
        header.length + 8, body, payload.count, tag: body + payload.count, to: output)
      if isOpen { return slot }
      // One key in 256 has the hint of another one.
      guard let next = keyring.slot(hint: header.keyHint, from: slot + 1) else { break }
      if UnsafePointer(output) == body {
        ciphers.undo(slot, nonce: scratch.pointer(at: 0), output, payload.count)
      }
      slot = next
    }
    // Unauthenticated plaintext must not be exposed.
    output.update(repeating: 0, count: payload.count)
    throw .forged
  }
}
