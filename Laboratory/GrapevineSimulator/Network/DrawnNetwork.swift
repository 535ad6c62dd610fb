// The access links that a campaign draws for its processes.

import GrapevineCore

/// Links of every kind within one cluster. They add to the faults of the network's model.
///
/// Half of all seeds have no such links. In the others, each process is behind one of up to three kinds of links, or behind
/// none. A kind has a rate from 0.5 Mbit/s to 10 Gbit/s, and adds up to 600 ms to a round trip, so two add up to 1.2 s.
struct DrawnNetwork {
  private let kinds: [Kind]
  private let salt: UInt64
  /// The only process that has a link, if the network was not drawn.
  private var onlyProcess: Int?

  private struct Kind {
    let link: AccessLink
    /// The one site of all processes of this kind, if they share their link.
    let shared: Site?
  }

  /// Draws the network of a seed, or one without links.
  init(seed: UInt64, isUsed: Bool) {
    var generator = Generator(seed: seed ^ 0x6163_6365_7373)
    let count = !isUsed || generator.chance(0.5) ? 0 : 1 + generator.below(3)
    kinds = (0..<count).map { _ in
      let link = Self.drawLink(using: &generator)
      return Kind(link: link, shared: generator.chance(0.2) ? Site(link) : nil)
    }
    salt = generator.next()
  }

  /// Creates a network in which only one process is behind a link.
  init(_ link: AccessLink, of process: Int) {
    (kinds, salt, onlyProcess) = ([Kind(link: link, shared: nil)], 0, process)
  }

  private static func drawLink(using generator: inout Generator) -> AccessLink {
    var link = AccessLink()
    link.delay = Nanoseconds(generator.chance(0.3) ? 300_000 : generator.spread(25, 300_000)) * 1_000
    // Queues of 20 to 500 ms, and of ten packets at least.
    func way(_ rate: Int) -> Bandwidth {
      Bandwidth(bytesPerSecond: rate, queueBytes: max(15_000, rate / 1_000 * generator.spread(20, 500)))
    }
    let rate = generator.spread(62_500, 1_250_000_000)
    link.up = way(rate)
    link.down = way(min(1_250_000_000, rate * generator.pick([1, 1, 10])))
    return link
  }

  /// The longest round trip that the links add while their queues are empty, in seconds.
  var longestRoundTrip: Double { Double(4 * (kinds.map(\.link.delay).max() ?? 0)) / 1e9 }

  /// The bytes a second of the slowest link.
  var leastRate: Double {
    kinds.flatMap { [$0.link.up, $0.link.down] }.compactMap { $0.map { Double($0.bytesPerSecond) } }.min()
      ?? .infinity
  }

  /// The links in words.
  var conditions: [String] {
    kinds.enumerated().map { index, kind in
      let (up, down) = (kind.link.up?.bytesPerSecond ?? 0, kind.link.down?.bytesPerSecond ?? 0)
      return
        "access link \(index): \(up) B/s up, \(down) B/s down, queue \(kind.link.up?.queueBytes ?? 0) B, delay "
        + "\(kind.link.delay / 1_000) µs" + (kind.shared == nil ? "" : ", shared")
    }
  }

  /// Returns the site of a process, if it has one. At most eight processes share a link.
  func site(of process: Int) -> Site? {
    if let onlyProcess { return process == onlyProcess ? Site(kinds[0].link) : nil }
    var generator = Generator(seed: salt &+ UInt64(process))
    let index = generator.below(kinds.count + 1)
    guard index < kinds.count else { return nil }
    return (process < 8 ? kinds[index].shared : nil) ?? Site(kinds[index].link)
  }
}

extension Simulation {
  /// Puts every process that is added from now on behind its link of a drawn network.
  func use(_ network: DrawnNetwork, log: ((String) -> Void)? = nil) {
    siteOfProcess = network.site
    for line in network.conditions { log?(line) }
  }
}
