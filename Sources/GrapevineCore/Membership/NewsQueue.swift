// Pending membership updates, to be piggybacked on probes.
//
// Das, Gupta, Motivala, DSN 2002, §4.1: each update is piggybacked on probes and their replies until it was
// sent λ log n times, the least sent first. An entry of the member table has at most one update: its state at
// the time of sending.

/// Indexes of the member table, in one linked list (a chain) for each transmit count.
struct NewsQueue: ~Copyable {
  /// The maximum transmit count.
  static let countLimit = 127
  /// The list node of each index. `told` is its transmit count plus 1, or 0 when it is not queued.
  private let links: FixedTable<NewsLink>
  private let chains: FixedTable<NewsChain>
  /// The number of pending updates.
  private(set) var count = 0
  /// All chains above this one are empty.
  private var highest = 0

  init(capacity: Int) {
    links = FixedTable(count: capacity)
    chains = FixedTable(count: Self.countLimit + 1)
  }

  /// Returns the bytes that a queue for `capacity` members uses.
  static func bytes(capacity: Int) -> Int {
    capacity * MemoryLayout<NewsLink>.stride + (countLimit + 1) * MemoryLayout<NewsChain>.stride
  }

  /// Queues a member's update with a transmit count of `times`, replacing an earlier one.
  mutating func push(_ place: Int, times: Int) {
    remove(place)
    append(place, told: min(max(0, times), Self.countLimit))
    count += 1
  }

  /// Removes a member's update, if it is queued.
  mutating func remove(_ place: Int) {
    let link = links[place]
    guard link.told > 0 else { return }
    let chain = Int(link.told) - 1
    if link.previous == 0 {
      chains[chain].first = link.next
    } else {
      links[Int(link.previous) - 1].next = link.next
    }
    if link.next == 0 {
      chains[chain].last = link.previous
    } else {
      links[Int(link.next) - 1].previous = link.previous
    }
    links[place] = NewsLink()
    count -= 1
  }

  private mutating func append(_ place: Int, told: Int) {
    let last = chains[told].last
    links[place] = NewsLink(next: 0, previous: last, told: UInt8(told + 1))
    if last == 0 {
      chains[told].first = UInt32(place + 1)
    } else {
      links[Int(last) - 1].next = UInt32(place + 1)
    }
    chains[told].last = UInt32(place + 1)
    highest = max(highest, told)
  }

  /// Writes pending updates while there is room, the least sent first and each once. Removes those that were
  /// sent `limit` times.
  mutating func tell(
    limit: Int, of table: borrowing MemberTable, to writer: inout Writer, counters: inout Counters
  ) {
    guard count > 0 else { return }
    var hasRoom = true
    // Updates that move to the next chain are set aside until that chain was written, so that none is written twice.
    var moved: UInt32 = 0
    var chain = 0
    while chain <= highest, hasRoom {
      var carried: (first: UInt32, last: UInt32) = (0, 0)
      while hasRoom, chains[chain].first != 0 {
        let place = Int(chains[chain].first) - 1
        guard table.writeNews(place, to: &writer, counters: &counters) else {
          hasRoom = false
          break
        }
        remove(place)
        if chain + 1 < limit, chain < Self.countLimit {
          links[place] = NewsLink(next: 0, previous: carried.last, told: 0)
          if carried.last == 0 {
            carried.first = UInt32(place + 1)
          } else {
            links[Int(carried.last) - 1].next = UInt32(place + 1)
          }
          carried.last = UInt32(place + 1)
        }
      }
      release(moved, to: chain)
      moved = carried.first
      chain += 1
    }
    release(moved, to: chain)
    while highest > 0, chains[highest].first == 0 { highest -= 1 }
  }

  /// Appends updates that were set aside to a chain.
  private mutating func release(_ first: UInt32, to chain: Int) {
    var next = first
    while next != 0 {
      let place = Int(next) - 1
      next = links[place].next
      append(place, told: min(chain, Self.countLimit))
      count += 1
    }
  }
}

/// A node of a chain. Its neighbours are indexes plus 1; 0 for none.
struct NewsLink: BitwiseCopyable {
  var next: UInt32 = 0
  var previous: UInt32 = 0
  var told: UInt8 = 0
}

/// The ends of the list of updates with one transmit count, as indexes plus 1; 0 for none.
struct NewsChain: BitwiseCopyable {
  var first: UInt32 = 0
  var last: UInt32 = 0
}
