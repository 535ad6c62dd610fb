// The keys of running nodes: one owner, which the application updates and every node's thread reads.
//
// A node must not wait for a lock with each datagram, and must not keep a retired key. So every node has a
// copy of the keyring, and compares a generation number with each batch of datagrams. It locks and updates
// its copy only when the number has changed.

import GrapevineTransport
import Synchronization

/// Keys and policy of one member or of several in one process, which any thread may change while nodes run.
///
/// Pass it to a node as `GossipNode.Configuration.layer`, or wrap a transport in it. Every change applies
/// from the next batch of datagrams that a node sends or receives. Keys that were read from a file keep that
/// file updated: a change is on the disk before it applies, and fails if it cannot be written.
public final class ClusterKeys: DatagramLayer {
  private struct State: ~Copyable {
    var keyring: Keyring
    var policy: PlaintextPolicy
  }

  private let state: Mutex<State>
  /// Counts the changes of `state`, from 1.
  private let generation = Atomic<UInt64>(1)
  /// Held while the keys change and the file is written. Nodes do not wait for this lock.
  private let changing = Mutex<Void>(())
  /// The file that holds the keys; nil when none does.
  public let file: String?
  private let senders: Int

  /// Creates keys from a keyring, in memory only.
  ///
  /// - Parameters:
  ///   - keyring: At least one key.
  ///   - policy: Whether nodes send and accept plain or sealed frames.
  ///   - senders: The number of other runs that each node remembers, to refuse their replayed frames. It must exceed
  ///     the number of living members.
  /// - Throws: `noSealingKey` for an empty keyring.
  public convenience init(
    keyring: consuming Keyring, policy: PlaintextPolicy = .sealedOnly,
    senders: Int = FrameProtection.defaultSenders
  ) throws(SecurityError) {
    try self.init(keyring, policy, file: nil, senders: senders)
  }

  /// Creates one key from 32 bytes, such as a secret from a vault; in memory only. The caller must zero its
  /// own copy.
  ///
  /// - Throws: `badKey` for another number of bytes, or when all are zero.
  public convenience init(secret: RawSpan, policy: PlaintextPolicy = .sealedOnly) throws(SecurityError) {
    var keyring = try Keyring()
    try keyring.install(ClusterKey(bytes: secret))
    try self.init(keyring: keyring, policy: policy)
  }

  /// Creates one key from 32 bytes in an array or in `Data`; in memory only. The caller must zero its own
  /// copy.
  ///
  /// - Throws: `badKey` for another number of bytes, or when all are zero.
  public convenience init(secret: some Collection<UInt8>, policy: PlaintextPolicy = .sealedOnly)
    throws(SecurityError)
  {
    let copy = try SecretMemory(count: max(1, secret.count))
    copy.bytes.copyBytes(from: secret)
    try self.init(secret: UnsafeRawBufferPointer(rebasing: copy.bytes[..<secret.count]).bytes, policy: policy)
    withExtendedLifetime(copy) {}
  }

  /// Reads the keys of a file, which is updated whenever they change.
  ///
  /// - Throws: As `KeyFile.read`.
  public convenience init(
    file: String, policy: PlaintextPolicy = .sealedOnly, senders: Int = FrameProtection.defaultSenders
  ) throws(SecurityError) {
    try self.init(KeyFile.read(file), policy, file: file, senders: senders)
  }

  private init(
    _ keyring: consuming Keyring, _ policy: PlaintextPolicy, file: String?, senders: Int
  ) throws(SecurityError) {
    guard keyring.sealing != nil else {
      throw SecurityError(.noSealingKey, "the keyring is empty: install a key")
    }
    self.file = file
    self.senders = senders
    state = Mutex(State(keyring: keyring, policy: policy))
  }

  // MARK: The present keys

  /// The names of the keys.
  public var ids: [KeyID] { state.withLock { $0.keyring.ids } }

  /// The name of the key that seals; never nil while a node runs.
  public var sealing: KeyID? { state.withLock { $0.keyring.sealing } }

  /// Whether nodes send and accept plain or sealed frames. It is not part of the file.
  public var policy: PlaintextPolicy {
    get { state.withLock { $0.policy } }
    set {
      state.withLock { $0.policy = newValue }
      generation.add(1, ordering: .releasing)
    }
  }

  // MARK: Changing keys

  /// Adds a key, which opens from now on: `Keyring.install`.
  ///
  /// - Returns: Whether it is new.
  /// - Throws: As `Keyring.install` and `KeyFile.write`; then nothing changed.
  @discardableResult
  public func install(_ key: consuming ClusterKey) throws(SecurityError) -> Bool {
    let key = key
    let id = key.id
    guard !ids.contains(id) else { return false }
    try change { keyring throws(SecurityError) in
      try keyring.install(ClusterKey(bytes: UnsafeRawBufferPointer(key.secret.bytes).bytes))
    }
    return true
  }

  /// Adds all keys of a file, such as a new key's file or another member's. The sealing key does not change.
  ///
  /// - Returns: The names of those that are new.
  /// - Throws: As `KeyFile.read`, `Keyring.install` and `KeyFile.write`; then nothing changed.
  @discardableResult
  public func install(file: String) throws(SecurityError) -> [KeyID] {
    let other = try KeyFile.read(file)
    let present = ids
    let new = other.ids.filter { !present.contains($0) }
    guard !new.isEmpty else { return [] }
    try change { keyring throws(SecurityError) in
      for id in new { try keyring.install(other.copy(of: id)) }
    }
    return new
  }

  /// Seals with this key from now on: `Keyring.use`. Do so once every member has it.
  ///
  /// - Throws: `unknownKey`, or as `KeyFile.write`; then nothing changed.
  public func use(_ id: KeyID) throws(SecurityError) {
    try change { keyring throws(SecurityError) in try keyring.use(id) }
  }

  /// Removes a key: `Keyring.retire`. Do so once every member seals with another.
  ///
  /// - Throws: `unknownKey`, `keyInUse`, or as `KeyFile.write`; then nothing changed.
  public func retire(_ id: KeyID) throws(SecurityError) {
    try change { keyring throws(SecurityError) in try keyring.retire(id) }
  }

  /// Seals with this key, and retires all others in the same step.
  ///
  /// - Throws: `unknownKey`, or as `KeyFile.write`; then nothing changed.
  public func keepOnly(_ id: KeyID) throws(SecurityError) {
    try change { keyring throws(SecurityError) in
      try keyring.use(id)
      for other in keyring.ids where other != id { try keyring.retire(other) }
    }
  }

  /// Reloads the keys from their file, if there is one.
  ///
  /// - Throws: As `KeyFile.read`, or `keyRetired`; then nothing changed.
  package func reload() throws(SecurityError) {
    guard let file else { return }
    try replaceKeyring { () throws(SecurityError) in
      var keyring = try KeyFile.read(file)
      try keyring.succeed(presentKeyring(), from: file)
      return keyring
    }
  }

  /// Reads the file, and returns how it differs from the present keys; nil when it has the same, or there is none.
  package func differenceOfFile() -> String? {
    guard let file else { return nil }
    return changing.withLock { _ in
      do throws(SecurityError) {
        let stored: Keyring = try KeyFile.read(file)
        guard Set(stored.ids) != Set(ids) || stored.sealing != sealing else { return nil }
        let names: [String] = stored.ids.map { "\($0)" + ($0 == stored.sealing ? " (seals)" : "") }
        return "\(file) has other keys than those in use: \(names.joined(separator: ", "))"
      } catch {
        return error.description
      }
    }
  }

  /// Whether a change of the keys can be saved in their file.
  package var isFileReplaceable: Bool { file.map { SecretFile(path: $0).isReplaceable } ?? false }

  /// Changes a copy of the keyring, writes it to the disk, and then applies it.
  private func change(
    _ body: (inout Keyring) throws(SecurityError) -> Void
  ) throws(SecurityError) {
    try replaceKeyring { () throws(SecurityError) in
      var keyring = try presentKeyring()
      try body(&keyring)
      if let file { try KeyFile.write(keyring, to: file) }
      return keyring
    }
  }

  private func replaceKeyring(with make: () throws(SecurityError) -> Keyring) throws(SecurityError) {
    try changing.withLock { _ throws(SecurityError) in
      var changed: Keyring? = try make()
      state.withLock { state in
        if let keyring = changed.take() { state.keyring = keyring }
      }
    }
    generation.add(1, ordering: .releasing)
  }

  // MARK: Nodes

  /// The overhead of `SealedFrame`. It also applies while the policy sends plain datagrams, so that the
  /// policy can change.
  public var overhead: Int { SealedFrame.overhead }

  /// Returns a sealing wrapper around a transport, for one node.
  ///
  /// - Throws: `memory`.
  public func wrap(_ transport: any DatagramTransport) throws -> any DatagramTransport {
    try SealedTransport(transport, keys: self)
  }

  /// The current generation of the keys.
  var present: UInt64 { generation.load(ordering: .acquiring) }

  /// Begins a run with the present keys, which does not follow their changes.
  ///
  /// - Throws: `memory`.
  public func makeProtection() throws(SecurityError) -> FrameProtection {
    try state.withLock { state throws(SecurityError) in
      try FrameProtection(keyring: state.keyring.copy(), policy: state.policy, senders: senders)
    }
  }

  /// Returns a copy of the present keys.
  func presentKeyring() throws(SecurityError) -> Keyring {
    try state.withLock { state throws(SecurityError) in try state.keyring.copy() }
  }

  /// Updates a node's run with the present keys and policy.
  func update(_ protection: inout FrameProtection) throws(SecurityError) {
    try state.withLock { state throws(SecurityError) in
      protection.policy = state.policy
      try protection.adopt(state.keyring)
    }
  }
}

extension ClusterKeys: SealingLayer {
  package var step: (seals: Bool, acceptsPlain: Bool) {
    state.withLock { ($0.policy.seals, $0.policy.acceptsPlain) }
  }
}
