// How rumours are spread and when they grow cold: the variants of Demers et al., as values.

/// The rules of rumour mongering; all members of a cluster have the same.
///
/// Source: Demers et al., "Epidemic algorithms for replicated database maintenance", PODC 1987, §1.4: once a
/// cycle each member contacts one other, drawn at random. A member that knows a rumour spreads it (is
/// infective) until it finds too often that others know it already. Some members may never hear of it; anti-entropy
/// behind it provides certainty (§1.5).
public struct RumourRules: Sendable, Equatable {
  /// The senders in a contact.
  public enum Exchange: Sendable, Equatable, CaseIterable {
    /// The caller sends its rumours.
    case push
    /// The caller asks, and the called member sends its rumours, needed or not.
    case pull
    /// Both in one contact. The caller lists its rumours, so that these are not sent back.
    case pushPull
    /// Young rumours are pushed, and not sent in answers. Older ones are sent only in answers to questions that do
    /// not list them (Mercier, Hayez, Matos, "Optimal epidemic dissemination", arXiv 1709.00198: members that may
    /// decline to send need n + o(n) messages). Needs `feedback`, which the questions bring.
    case pushThenPull
  }

  /// When a member stops spreading a rumour.
  public enum Removal: Sendable, Equatable {
    /// With probability 1/k in each cycle that speaks for it.
    case coin(Int)
    /// In the k-th cycle that speaks for it; with feedback, k in a row.
    case counter(Int)
  }

  /// The senders in a contact.
  ///
  /// Default: push, then pull, chosen here: about one copy for each member, where Demers' variants need two to
  /// six for the same reach.
  public var exchange = Exchange.pushThenPull

  /// The cycles that count towards stopping. With feedback: those in which the rumour was offered and no partner
  /// needed it. Without (blind): all in which it was offered.
  ///
  /// Default: true; with blind removal rumours die early (Demers et al., PODC 1987, table 2).
  public var feedback = true

  /// When a member stops; k from 1 to 64.
  ///
  /// Default: a counter of 3: missed 4 in 10^6 members by pulling (Demers et al., PODC 1987, table 3).
  public var removal = Removal.counter(3)

  /// The time between two contacts of a member; 1 ms to 60 s.
  ///
  /// Default: 100 ms, chosen here: longer than a round trip, so that a cycle's verdicts arrive within it.
  public var cycle = Duration.milliseconds(100)

  /// About how many members there are, 2 to 2^30: decides when pushing turns into pulling; no other exchange
  /// looks at it.
  ///
  /// Twice too many costs two copies in a hundred more, half as many a cycle more.
  ///
  /// Default: 1,000, chosen here.
  public var clusterSize = 1_000

  /// Whether a counter continues counting after a useful contact, instead of beginning anew.
  ///
  /// A reading of the paper that its table 1 contradicts. Experiments measure the effect of the reset with it.
  /// Default: false; see `DemersTables` (Demers et al., PODC 1987, table 1).
  package var keepsCounting = false

  /// Creates the default rules.
  public init() {}

  /// Creates rules with the default cycle and size.
  public init(_ exchange: Exchange, feedback: Bool = true, removal: Removal) {
    self.exchange = exchange
    self.feedback = feedback
    self.removal = removal
  }
}

extension RumourRules {
  /// Checks every value against its limits.
  ///
  /// - Throws: `ConfigurationError` naming the first value out of its limits.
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
