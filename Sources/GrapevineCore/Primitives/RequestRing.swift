// Requests that neighbours have sent and that are not answered yet.

/// The part of a link's ring that is in use. Not private in the ring: Swift 6.3.1 then aborts in debug builds.
struct RingExtent: BitwiseCopyable {
  var first: UInt16
  var count: UInt16
}

/// A bounded queue of requests for each link. A full queue drops requests: the neighbour sends them again.
struct RequestRing<Element: BitwiseCopyable>: ~Copyable {
  private let elements: FixedTable<Element>
  private let extents: FixedTable<RingExtent>
  private let capacity: Int

  /// - Parameter capacity: Requests for each link, fewer than 65,536.
  init(links: Int, capacity: Int) {
    elements = FixedTable(count: links * capacity)
    extents = FixedTable(count: links)
    self.capacity = capacity
  }

  /// Returns the bytes that full queues use.
  static func bytes(links: Int, capacity: Int) -> Int {
    links * (capacity * MemoryLayout<Element>.stride + MemoryLayout<RingExtent>.stride)
  }

  /// Whether a link has no requests.
  @inline(__always)
  func isEmpty(_ slot: Int) -> Bool { extents[slot].count == 0 }

  /// The oldest request of a link that has one.
  subscript(first slot: Int) -> Element {
    get { elements[index(0, on: slot)] }
    nonmutating set { elements[index(0, on: slot)] = newValue }
  }

  /// Queues a request, if there is room.
  func append(_ element: Element, on slot: Int) {
    let count = Int(extents[slot].count)
    guard count < capacity else { return }
    elements[index(count, on: slot)] = element
    extents[slot].count += 1
  }

  /// Queues a request before the first one that matches, or last. A full queue drops its last request.
  func insert(_ element: Element, on slot: Int, before matches: (Element) -> Bool) {
    let count: Int = Int(extents[slot].count)
    let position: Int = (0..<count).first { matches(elements[index($0, on: slot)]) } ?? count
    guard position < capacity else { return }
    let kept: Int = min(count, capacity - 1)
    for step in (position..<kept).reversed() {
      elements[index(step + 1, on: slot)] = elements[index(step, on: slot)]
    }
    elements[index(position, on: slot)] = element
    extents[slot].count = UInt16(kept + 1)
  }

  /// Whether a request of a link matches.
  func contains(on slot: Int, where matches: (Element) -> Bool) -> Bool {
    (0..<Int(extents[slot].count)).contains { matches(elements[index($0, on: slot)]) }
  }

  /// Removes the oldest request of a link that has one.
  func removeFirst(on slot: Int) {
    let next = extents[slot].first + 1
    extents[slot].first = next == capacity ? 0 : next
    extents[slot].count -= 1
  }

  /// Removes all requests of a link.
  func removeAll(on slot: Int) { extents[slot] = RingExtent(first: 0, count: 0) }

  /// Removes the matching requests of a link, and keeps the order of the others.
  func removeAll(on slot: Int, where matches: (Element) -> Bool) {
    replaceAll(on: slot) { matches($0) ? nil : $0 }
  }

  /// Replaces each request of a link, and removes those without a replacement.
  func replaceAll(on slot: Int, with replacement: (Element) -> Element?) {
    var kept = 0
    for step in 0..<Int(extents[slot].count) {
      guard let element = replacement(elements[index(step, on: slot)]) else { continue }
      elements[index(kept, on: slot)] = element
      kept += 1
    }
    extents[slot].count = UInt16(kept)
  }

  @inline(__always)
  private func index(_ step: Int, on slot: Int) -> Int {
    let offset = Int(extents[slot].first) + step
    return slot * capacity + (offset < capacity ? offset : offset - capacity)
  }
}
