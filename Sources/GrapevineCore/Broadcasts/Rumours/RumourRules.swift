// How rumours are spread and when they grow cold: the variants of Demers et al., as values.

/// The settings for rumour mongering. Use the same settings on all members.
///
/// In each cycle, every member contacts one random member. A member that knows a rumour spreads it (is
/// infective) until it finds too often that its partners already know the rumour. Some members may never hear
/// a rumour, so anti-entropy completes the delivery.
///
/// Source: Demers et al., "Epidemic algorithms for replicated database maintenance", PODC 1987, §1.4 and
/// §1.5.
public struct RumourRules: Sendable, Equatable {
  /// Which side sends rumours when one member contacts another.
  public enum Exchange: Sendable, Equatable, CaseIterable {
    /// The caller sends its rumours.
    case push
    /// The caller requests rumours, and the called member sends all of its rumours, whether or not the caller
    /// needs them.
    case pull
    /// Both sides send their rumours. The caller lists its rumours, so that they are not sent back.
    case pushPull
    /// New rumours are pushed, and are not sent in replies. Older rumours are sent only in reply to requests
    /// that do not list them. Requires `feedback`, which the requests provide.
    ///
    /// Members that may decline to send need n + o(n) messages (Mercier, Hayez, Matos, "Optimal epidemic
    /// dissemination", arXiv 1709.00198).
    case pushThenPull
  }

  /// When a member stops spreading a rumour.
  public enum Removal: Sendable, Equatable {
    /// With probability 1/k in each cycle that counts towards stopping; see `feedback`.
    case coin(Int)
    /// After k cycles that count towards stopping. With `feedback`, the k cycles must be consecutive.
    case counter(Int)
  }

  /// Which side sends rumours when one member contacts another.
  ///
  /// Default: `.pushThenPull`, which sends about one copy to each member. Demers' variants need two to six
  /// copies for the same reach.
  public var exchange = Exchange.pushThenPull

  /// Whether a cycle counts towards stopping a rumour only if no partner needed the rumour.
  ///
  /// If `false` (blind removal), every cycle in which the member offered the rumour counts. Default: `true`,
  /// because rumours die early with blind removal (Demers et al., PODC 1987, table 2).
  public var feedback = true

  /// When a member stops spreading a rumour; k is from 1 to 64.
  ///
  /// Default: a counter of 3, with which pulling missed 4 in 10^6 members (Demers et al., PODC 1987, table
  /// 3).
  public var removal = Removal.counter(3)

  /// The length of a cycle, in which each member contacts one partner; 1 ms to 60 s.
  ///
  /// Default: 100 ms, longer than a round trip, so that feedback arrives within the same cycle.
  public var cycle = Duration.milliseconds(100)

  /// The approximate number of members; 2 to 2^30.
  ///
  /// Only `.pushThenPull` uses it, to decide when to switch from pushing to pulling. An estimate that is
  /// twice too high costs 2 % more copies, and half the true size costs one more cycle.
  ///
  /// Default: 1,000.
  public var clusterSize = 1_000

  /// Whether a counter continues counting after a useful contact, instead of beginning anew.
  ///
  /// A reading of the paper that its table 1 contradicts. Experiments measure the effect of the reset with it.
  /// Default: false; see `DemersTables` (Demers et al., PODC 1987, table 1).
  package var keepsCounting = false

  /// Creates the default rules.
  public init() {}

  /// Creates rules with the default `cycle` and `clusterSize`.
  public init(_ exchange: Exchange, feedback: Bool = true, removal: Removal) {
    self.exchange = exchange
    self.feedback = feedback
    self.removal = removal
  }
}

extension RumourRules {
  /// Checks that every value is within its allowed range.
  ///
  /// - Throws: `ConfigurationError`, which names the first invalid value.
  public func validate() throws(ConfigurationError) {
    guard (1...64).contains(patience) else {
      throw ConfigurationError(description: "removal has k = \(patience); it must be from 1 to 64")
    }
    guard cycle >= .milliseconds(1), cycle <= .seconds(60) else {
      throw ConfigurationError(description: "cycle is \(cycle); it must be between 1 ms and 60 s")
    }
    guard (2...1 << 30).contains(clusterSize) else {
      throw ConfigurationError(description: "clusterSize is \(clusterSize); it must be from 2 to 2^30")
    }
    guard feedback || exchange != .pushThenPull else {
      throw ConfigurationError(description: "pushThenPull needs feedback")
    }
  }

  /// The k of the removal.
  var patience: Int {
    switch removal {
    case .coin(let k), .counter(let k): k
    }
  }

  /// Whether members ask for rumours.
  var pulls: Bool { exchange != .push }

  /// Whether a caller lists its rumours.
  var lists: Bool { exchange == .pushPull || exchange == .pushThenPull }

  /// Whether receivers report which rumours they needed.
  var answersVerdicts: Bool { feedback && exchange != .pushThenPull }

  /// The age, in cycles since its birth, from which a rumour is no longer pushed, but sent in answers.
  ///
  /// Each cycle of pushing doubles the number of members that know the rumour, so its age, which travels with it,
  /// states that number. Mercier et al. push until n / ln n members know. This number is reached within a cycle, and
  /// we stop before that cycle. At n = 10^3 to 10^5 this needs no more cycles, and leaves a quarter of the needless
  /// copies (`PushThenPullTable` measures them). Ages end at 15, so that beyond 400,000 members pulling begins with
  /// fewer.
  var pushCycles: UInt8 {
    switch exchange {
    case .push, .pushPull: return .max
    case .pull: return 0
    case .pushThenPull:
      let size = Double(max(3, clusterSize))
      // log2 between powers of two by a straight line, at most 0.09 too small; floor(log2) is the exponent.
      let logarithm = (Double(size.exponent) + size.significand - 1) * 0.693_147
      let cycles = Int((size / logarithm).exponent)
      return UInt8(min(max(0, cycles), Int(GossipHeader.hopsLimit)))
    }
  }
}
