// The control messages of a large message that wait for a frame.

/// The links on which each kind of control message is pending.
struct TransferControl {
  private(set) var stops: SlotSet = []
  private var haves: SlotSet = []
  private(set) var wants: SlotSet = []
  /// The links whose HAVE asks for the neighbour's HAVE.
  private var questions: SlotSet = []

  mutating func queueStop(on slot: Int) { stops.insert(slot) }
  mutating func queueWant(on slot: Int) { wants.insert(slot) }
  mutating func queueHave(on slots: SlotSet) { haves |= slots }
  mutating func queueQuestion(on slots: SlotSet) { questions |= slots }
  mutating func cancelQuestions() { questions = [] }

  /// Whether a HAVE is pending on a link, with or without a question.
  func hasHave(_ slot: Int) -> Bool { (haves | questions).contains(slot) }

  mutating func didSendStop(on slot: Int) { stops.remove(slot) }
  mutating func didSendWant(on slot: Int) { wants.remove(slot) }

  /// Removes a link's pending HAVE, and returns whether that has a question.
  mutating func takeHave(for slot: Int) -> Bool {
    defer { (haves, questions) = (haves - SlotSet(slot), questions - SlotSet(slot)) }
    return questions.contains(slot)
  }

  mutating func linkDown(_ slot: Int) {
    let gone: SlotSet = SlotSet(slot)
    (stops, haves, wants, questions) = (stops - gone, haves - gone, wants - gone, questions - gone)
  }
}
