// Clusters whose senders change between one hop and the tree.

import GrapevineCore

extension MessagePlan {
  /// Adds light traffic with heavy spells to some plans. Their cluster grows beyond the view and shrinks again, and a sender dies.
  mutating func drawTides() {
    guard relay == nil, founders <= 10, generator.chance(0.35) else { return }
    addTides()
  }

  mutating func addTides() {
    // A sender needs the list of members for one hop.
    for member in members.indices { members[member].isBare = false }
    // The default view grows up to 16 members, and shrinks above 20.
    view = generator.chance(0.3) ? nil : max(3, founders - 1)
    let peak: Int = view.map { $0 + 2 } ?? 17 + generator.below(8)
    let time: ClosedRange<Double> = Self.opening...Self.opening + 30
    let dying: Int = 1 + generator.below(founders - 1)
    for sender in [0, dying] {
      addRemarks(
        from: sender, during: time, every: generator.pick([0.1, 0.3]), generator.pick([.fifo, .causal]))
      for _ in 0...generator.below(2) {
        addSpell(from: sender, at: time.lowerBound + generator.seconds(0, 30))
      }
    }
    for _ in founders..<peak {
      members.append(members[dying])
      let (member, start): (Int, Double) = (members.count - 1, time.lowerBound + generator.seconds(2, 8))
      let stop: PlannedFault.Kind = .stop(member: member, isKill: generator.chance(0.3))
      faults.append(PlannedFault(start: start, kind: .join(member: member)))
      faults.append(PlannedFault(start: start + generator.seconds(6, 10) + (view == nil ? 6 : 0), kind: stop))
    }
    addDeathBetweenCopies(of: dying, at: time.upperBound - generator.seconds(0, 3))
  }

  /// Adds a burst of about as many bytes as count as light, or several times as many.
  private mutating func addSpell(from sender: Int, at start: Double) {
    let message = Burst.Message(length: 800, topic: 0, order: generator.pick([.unordered, .fifo]))
    let messages: [Burst.Message] = Array(repeating: message, count: generator.spread(30, 150))
    bursts.append(Burst(start: start, sender: sender, interval: 0, messages: messages))
  }

  /// Kills a sender whose last message has left on some links only.
  private mutating func addDeathBetweenCopies(of sender: Int, at time: Double) {
    let reached: [Int] = (0..<founders).filter { $0 == sender || $0 == sender - 1 || generator.chance(0.2) }
    let message = Burst.Message(length: 100, topic: 0, order: .causal)
    faults.append(PlannedFault(start: time, kind: .partition(apart: reached, seconds: 0.01)))
    bursts.append(Burst(start: time + 0.005, sender: sender, interval: 0, messages: [message]))
    faults.append(PlannedFault(start: time + 0.006, kind: .stop(member: sender, isKill: true)))
  }
}
