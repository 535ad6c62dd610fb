import Synchronization
import Testing

@testable import Grapevine
@testable import GrapevineCore

@Suite("Direct messages that wait for room in a queue")
struct DirectInboxTests {
  /// What a reader on another thread does while the node's thread hands out messages.
  enum Interruption: CaseIterable {
    case reads, claimsType, releasesType
  }

  struct First: GossipMessage { static let tag = "a" }
  struct Second: GossipMessage { static let tag = "b" }

  private static func message(_ number: UInt8, tag: String = "a") -> DirectMessage {
    DirectMessage(
      sender: StableID(1), run: MemberID(1), payload: [1] + tag.utf8 + [number], isTagged: true)
  }

  private func receive(_ message: DirectMessage, into effects: inout Effects) {
    let record = DirectBuffer.Record(
      kind: .message, isTagged: true, sender: message.sender, run: message.run, call: 0, offset: 0, length: 0)
    message.payload.withUnsafeBytes { effects.direct.append(record, payload: $0, body: nil) }
  }

  @Test("a later message does not overtake one that found its queue full", arguments: Interruption.allCases)
  func order(interruption: Interruption) {
    let inbox = DirectInbox()
    let queues = inbox.messages
    queues.general.addReader()
    let full = interruption == .releasesType ? queues.claim(.of(First.self)) : queues.general
    while !full.isFull { queues.push(Self.message(0)) }
    _ = queues.claim(.of(Second.self))

    // The message of the other type lets the reader act between the two messages that must stay in order.
    let reader = Mutex(full)
    inbox.overhear = { heard in
      guard case .direct(let message) = heard, message.payload == Self.message(0, tag: "b").payload else {
        return
      }
      reader.withLock { queue in
        switch interruption {
        case .reads: break
        case .claimsType: queue = queues.claim(.of(First.self))
        case .releasesType:
          queues.release(full)
          queue = queues.general
        }
        while queue.take() != nil {}
      }
    }
    var effects = Effects(for: Configuration())
    for message in [Self.message(1), Self.message(0, tag: "b"), Self.message(2)] {
      receive(message, into: &effects)
    }
    for _ in 1...2 { inbox.handOut(&effects) }

    #expect(reader.withLock { $0.waiting.map(\.payload.last) } == [1, 2])
  }

  @Test("a question bypasses no earlier one that the full queue of an ended reader has refused")
  func inline() {
    let queues = DirectMailboxes<DirectMessage>()
    let full = queues.claim(.of(First.self))
    while !full.isFull { queues.push(Self.message(0)) }
    Self.message(1).payload.withUnsafeBytes { payload in
      #expect(!queues.admits(payload, isTagged: true))
      queues.release(full)
      #expect(queues.isClaimed(payload, isTagged: true) && !queues.admits(payload, isTagged: true))
      queues.reopen()
      #expect(!queues.isClaimed(payload, isTagged: true))
    }
  }
}
