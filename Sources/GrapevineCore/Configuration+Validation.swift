// Checks a configuration against its limits.

/// A configuration that cannot work.
public struct ConfigurationError: Error, Equatable, CustomStringConvertible {
  /// The value found, and the values allowed.
  public let description: String

  /// Creates an error with a description.
  package init(description: String) { self.description = description }
}

extension Configuration {
  /// Checks every value against its limits.
  ///
  /// - Throws: `ConfigurationError` naming the first value out of its limits.
  public func validate() throws(ConfigurationError) {
    try check("datagramLimit", datagramLimit + datagramOverhead, 512...2_048)
    try check("messagesPerDatagram", messagesPerDatagram, 1...Int.max)
    try check("fanout", fanout, 1...56)
    try check("rounds", rounds, 1...Int(GossipHeader.hopsLimit))
    try check("viewTarget", viewTarget, 1...56)
    try check("viewCapacity", viewCapacity, viewTarget...56)
    if case .scamp(let rules) = overlay { try validate(rules) }
    if let membership { try validate(membership) }
    if let tuples { try validate(tuples) }
    try direct?.validate()
    try order.validate()
    if let transfers { try transfers.validate() }
    if let memoryBudget { try check("memoryBudget", memoryBudget, 1 << 20...Int.max) }
    if let keptBytes { try check("keptBytes", keptBytes, 0...1 << 40) }
    try sending.validate()
    try coordinates?.validate()
    try check("passiveCapacity", passiveCapacity, 8...4_096)
    try check("streamCapacity", streamCapacity, 8...1 << 20)
    try check("sequenceWindow", sequenceWindow, 64...65_536)
    try check("logBytes", logBytes, max(1 << 10, datagramLimit)...2 << 30)
    try check("logMessages", logMessages, 16...1 << 24)
    try check("optimisationThreshold", optimisationThreshold, 1...15)
    try check("handshakeAttempts", handshakeAttempts, 1...100)
    if case .rumour(let rules) = broadcast { try rules.validate() }
    for (name, value) in [
      ("sequenceWindow", sequenceWindow), ("logMessages", logMessages), ("logBytes", logBytes),
    ] where value & (value - 1) != 0 {
      throw ConfigurationError(description: "\(name) is \(value); it must be a power of two")
    }
    for (name, value) in [
      ("digestDelay", digestDelay), ("repairTimeout", repairTimeout),
      ("keepaliveInterval", keepaliveInterval),
      ("linkTimeout", linkTimeout), ("handshakeTimeout", handshakeTimeout),
      ("shuffleInterval", shuffleInterval), ("exploreInterval", exploreInterval),
      ("gapPatience", gapPatience),
      ("stallLimit", stallLimit), ("leaveTimeout", leaveTimeout),
      ("slowMemberLimit", slowMemberLimit ?? stallLimit),
    ] where value < .milliseconds(1) || value > .seconds(1_000_000) {
      throw ConfigurationError(description: "\(name) is \(value); it must be between 1 ms and 10^6 s")
    }
    guard joinTimeout >= .milliseconds(1) else {
      throw ConfigurationError(description: "joinTimeout is \(joinTimeout); it must be at least 1 ms")
    }
    guard linkTimeout >= keepaliveInterval * 2 else {
      throw ConfigurationError(
        description: "linkTimeout is \(linkTimeout); it must be at least twice keepaliveInterval")
    }
  }

  private func validate(_ rules: ScampRules) throws(ConfigurationError) {
    try check("viewCapacity", viewCapacity, 8...56)
    try check("copies", rules.copies, 0...ScampRules.copiesLimit)
    try check("hopLimit", rules.hopLimit, 1...255)
    try check("walkLength", rules.walkLength, 0...Int(IndirectWalk.stepsLimit))
    for (name, value) in [("isolationTime", rules.isolationTime), ("lease", rules.lease ?? .seconds(1))]
    where value < .seconds(1) || value > .seconds(1_000_000) {
      throw ConfigurationError(description: "\(name) is \(value); it must be between 1 s and 10^6 s")
    }
  }

  private func validate(_ rules: MembershipRules) throws(ConfigurationError) {
    do {
      try MemberData.check(name: rules.name)
      _ = try MemberData.encode(rules.tags)
    } catch {
      throw ConfigurationError(description: error.description)
    }
    try check("capacity", rules.capacity, 4...1 << 20)
    if rules.signs {
      guard otherClusterName == nil else {
        throw ConfigurationError(
          description:
            "members with identities sign the cluster's name, so they cannot accept a second name: rename the cluster on all members at once"
        )
      }
      let length = SignedFact.keyLength
      try check("the length of identityKey", rules.identityKey.count, length...length)
      // So that the longest fact fits into a frame with a question.
      try check("datagramLimit of members that sign, less what carries it takes", datagramLimit, 512...2_048)
    }
    try check("indirectProbes", rules.indirectProbes, 0...8)
    try check("suspicionFactor", rules.suspicionFactor, 1...100)
    try check("suspicionMaximum", rules.suspicionMaximum, 1...100)
    for (name, value) in [
      ("probeInterval", rules.probeInterval), ("probeTimeout", rules.probeTimeout),
      ("reconnectInterval", rules.reconnectInterval), ("memory", rules.memory),
      ("syncInterval", rules.syncInterval),
    ] where value < .milliseconds(1) || value > .seconds(10_000_000) {
      throw ConfigurationError(description: "\(name) is \(value); it must be between 1 ms and 10^7 s")
    }
    guard rules.probeTimeout * 2 <= rules.probeInterval else {
      throw ConfigurationError(
        description:
          "probeTimeout is \(rules.probeTimeout); it must be at most half of probeInterval, \(rules.probeInterval)"
      )
    }
  }

  private func validate(_ rules: TupleRules) throws(ConfigurationError) {
    try check("tuples.capacity", rules.capacity, 16...1 << 24)
    try check("tuples.valueLimit", rules.valueLimit, 1...0xff_ffff)
    try check("tuples.bytes", rules.bytes, max(64 << 10, 2 * (rules.valueLimit + 512))...4 << 30)
    try check("tuples.symbolLimit", rules.symbolLimit, 64...1 << 22)
    guard rules.symbolLimit & (rules.symbolLimit - 1) == 0 else {
      throw ConfigurationError(
        description: "tuples.symbolLimit is \(rules.symbolLimit); it must be a power of two")
    }
    for (name, value) in [
      ("clockSkew", rules.clockSkew), ("horizon", rules.horizon), ("syncInterval", rules.syncInterval),
      ("handoverTimeout", rules.handoverTimeout),
      ("ephemeralGrace", rules.ephemeralGrace),
    ] where value < .milliseconds(1) || value > .seconds(1_000_000_000) {
      throw ConfigurationError(description: "tuples.\(name) is \(value); it must be between 1 ms and 10^9 s")
    }
  }

  private func check(_ name: String, _ value: Int, _ allowed: ClosedRange<Int>) throws(ConfigurationError) {
    guard allowed.contains(value) else {
      throw ConfigurationError(
        description: "\(name) is \(value); it must be from \(allowed.lowerBound) to \(allowed.upperBound)")
    }
  }
}
