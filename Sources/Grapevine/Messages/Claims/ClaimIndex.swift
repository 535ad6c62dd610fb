// Finds the readers of a message by its topic and tag, so that idle readers cost nothing.

/// The queues of all present claims.
struct ClaimIndex {
  /// By the hash of a claim's topic or prefix, or else of its tag. `Hasher` has a random key, so senders cannot aim at a bucket.
  private var buckets: [Int: [ClaimQueue]] = [:]
  private var forAll: [ClaimQueue] = []
  /// The number of claims with a prefix of each length.
  private var prefixLengths: [Int: Int] = [:]
  private(set) var count: Int = 0
  /// The number of claims that include the node's own messages.
  private(set) var ownCount: Int = 0

  var all: [ClaimQueue] { forAll + buckets.values.joined() }

  var hasClaimForAll: Bool { !forAll.isEmpty }

  private enum Field: UInt8 { case topic, prefix, tag }

  private static func hash(_ field: Field, _ bytes: UnsafeRawBufferPointer) -> Int {
    var hasher: Hasher = Hasher()
    hasher.combine(field.rawValue)
    hasher.combine(bytes: bytes)
    return hasher.finalize()
  }

  /// Nil for a claim on all messages.
  private static func bucket(of claim: Claim) -> Int? {
    let field: Field = claim.topic == nil ? .tag : claim.isPrefix ? .prefix : .topic
    return (claim.topic ?? claim.tag)?.withUnsafeBytes { hash(field, $0) }
  }

  mutating func insert(_ queue: ClaimQueue) {
    if let bucket = Self.bucket(of: queue.claim) {
      buckets[bucket, default: []].append(queue)
    } else {
      forAll.append(queue)
    }
    tally(queue.claim, by: 1)
  }

  mutating func remove(_ queue: ClaimQueue) {
    if let bucket = Self.bucket(of: queue.claim) {
      buckets[bucket]?.removeAll { $0 === queue }
      if buckets[bucket]?.isEmpty == true { buckets[bucket] = nil }
    } else {
      forAll.removeAll { $0 === queue }
    }
    tally(queue.claim, by: -1)
  }

  private mutating func tally(_ claim: Claim, by change: Int) {
    count += change
    if claim.includesOwn { ownCount += change }
    guard claim.isPrefix, let length = claim.topic?.count else { return }
    let claims: Int = prefixLengths[length, default: 0] + change
    prefixLengths[length] = claims > 0 ? claims : nil
  }

  /// Calls `body` with the queue of each claim that covers a message.
  func forEach(covering label: MessageLabel, _ body: (ClaimQueue) -> Void) {
    func visit(_ field: Field, _ bytes: UnsafeRawBufferPointer) {
      for queue in buckets[Self.hash(field, bytes)] ?? [] where queue.claim.covers(label) { body(queue) }
    }
    forAll.forEach(body)
    visit(.topic, label.topic)
    if !label.tag.isEmpty { visit(.tag, label.tag) }
    for length in prefixLengths.keys where length <= label.topic.count {
      visit(.prefix, UnsafeRawBufferPointer(rebasing: label.topic[..<length]))
    }
  }
}
