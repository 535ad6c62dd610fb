import Testing

@testable import GrapevineCore

@Suite("RequestRing")
struct RequestRingTests {
  private func drain(_ ring: borrowing RequestRing<Int>, _ slot: Int) -> [Int] {
    var requests: [Int] = []
    while !ring.isEmpty(slot) {
      requests.append(ring[first: slot])
      ring.removeFirst(on: slot)
    }
    return requests
  }

  @Test("each link has its own queue, and a full one drops new requests")
  func bounded() {
    let ring = RequestRing<Int>(links: 2, capacity: 3)
    for request in 1...5 { ring.append(request, on: 0) }
    ring.append(9, on: 1)
    let (first, second) = (drain(ring, 0), drain(ring, 1))
    #expect(first == [1, 2, 3] && second == [9])
  }

  @Test(
    "an inserted request goes before the first that matches, and a full queue drops its last",
    arguments: 0..<4)
  func inserting(start: Int) {
    let ring = RequestRing<Int>(links: 1, capacity: 4)
    for request in 0..<start { ring.append(request, on: 0) }
    _ = drain(ring, 0)
    for request in [5, 7, 3, 6, 9, 1] { ring.insert(request, on: 0) { $0 > request } }
    let found = drain(ring, 0)
    #expect(found == [1, 3, 5, 6])
  }

  @Test("requests keep their order around the end of the ring, also when some are removed")
  func wrapping() {
    let ring = RequestRing<Int>(links: 1, capacity: 5)
    for _ in 0..<6 {
      for request in 1...5 { ring.append(request, on: 0) }
      ring.removeAll(on: 0) { $0 % 2 == 0 }
      let found = [4, 5].map { request in ring.contains(on: 0) { $0 == request } }
      let rest = drain(ring, 0)
      #expect(found == [false, true] && rest == [1, 3, 5])
    }
  }
}
