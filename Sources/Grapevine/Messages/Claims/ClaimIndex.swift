// Finds the readers of a message by its topic and tag, so that idle readers cost nothing.

/// Queues in the order of their claims. A removal leaves a hole, so that it costs the same among any number.
private struct ClaimList {
  private(set) var slots: [ClaimQueue?] = []
  private var holes: Int = 0

  var isEmpty: Bool { slots.isEmpty }

  mutating func append(_ queue: ClaimQueue) {
    queue.listIndex = slots.count
    slots.append(queue)
  }

  mutating func remove(_ queue: ClaimQueue) {
    guard slots.indices.contains(queue.listIndex), slots[queue.listIndex] === queue else { return }
    (slots[queue.listIndex], holes) = (nil, holes + 1)
    guard 2 * holes >= slots.count else { return }
    (slots, holes) = (slots.filter { $0 != nil }, 0)
    for index in slots.indices { slots[index]?.listIndex = index }
  }
}

/// The queues of all present claims.
struct ClaimIndex {
  /// By the hash of a claim's topic or prefix, or else of its tag. `Hasher` has a random key, so senders cannot aim at a bucket.
  private var buckets: [Int: ClaimList] = [:]
  private var forAll: ClaimList = ClaimList()
  /// The number of claims with a prefix of each length.
  private var prefixLengths: [Int: Int] = [:]
  private(set) var count: Int = 0
  /// The number of claims that include the node's own messages.
  private(set) var ownCount: Int = 0

  var all: [ClaimQueue] { (forAll.slots + buckets.values.flatMap(\.slots)).compactMap { $0 } }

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
      buckets[bucket, default: ClaimList()].append(queue)
    } else {
      forAll.append(queue)
    }
    tally(queue.claim, by: 1)
  }

  mutating func remove(_ queue: ClaimQueue) {
    if let bucket = Self.bucket(of: queue.claim) {
      buckets[bucket]?.remove(queue)
      if buckets[bucket]?.isEmpty == true { buckets[bucket] = nil }
    } else {
      forAll.remove(queue)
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
      for case let queue? in buckets[Self.hash(field, bytes)]?.slots ?? [] where queue.claim.covers(label) {
        body(queue)
      }
    }
    for case let queue? in forAll.slots { body(queue) }
    visit(.topic, label.topic)
    if !label.tag.isEmpty { visit(.tag, label.tag) }
    for length in prefixLengths.keys where length <= label.topic.count {
      visit(.prefix, UnsafeRawBufferPointer(rebasing: label.topic[..<length]))
    }
  }
}
