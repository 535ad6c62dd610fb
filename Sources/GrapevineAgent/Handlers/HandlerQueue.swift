// The events that wait for a command of `--on`.

import GrapevineControl
import GrapevineTransport

/// A bounded queue of events. Once it has been full, it keeps only the latest change of each tuple, until it is empty again.
struct HandlerQueue: ~Copyable {
  /// Its limits in events and bytes; a single event may be larger. Chosen here.
  private static let limit: (events: Int, bytes: Int) = (1_024, 16 << 20)
  /// The bytes that a message counts with besides its payload. Chosen here: about its place in the queue, with its variables.
  private static let messageBytes: Int = 512

  private var events: FrontQueue<HandlerEvent> = FrontQueue()
  private var bytes: Int = 0
  /// The number of messages. Only their bytes are limited, since the backlog of an absence arrives all at once.
  private var messages: Int = 0
  /// The number of changes of each tuple.
  private var changes: [[UInt8]: Int] = [:]
  private var wasFull: Bool = false

  var count: Int { events.count }

  private var isOverfull: Bool {
    events.count - messages > Self.limit.events || bytes + messages * Self.messageBytes > Self.limit.bytes
  }

  /// Queues an event, and returns those that it displaces: earlier changes of the same tuples, and then the oldest.
  mutating func append(_ event: HandlerEvent) -> [HandlerEvent] {
    push(event)
    var dropped: [HandlerEvent] = []
    if wasFull ? event.key.map({ changes[$0] != 1 }) ?? false : isOverfull {
      for _ in 0..<events.count {
        guard let first = pop() else { break }
        if first.key.map({ changes[$0] != nil }) ?? false { dropped.append(first) } else { push(first) }
      }
      wasFull = true
    }
    while isOverfull, events.count > 1, let first = pop() { dropped.append(first) }
    return dropped
  }

  mutating func popFirst() -> HandlerEvent? {
    defer { if events.count == 0 { wasFull = false } }
    return pop()
  }

  private mutating func push(_ event: HandlerEvent) {
    events.append(event)
    bytes += event.input.count
    if event.isMessage { messages += 1 }
    if let key = event.key { changes[key, default: 0] += 1 }
  }

  private mutating func pop() -> HandlerEvent? {
    guard let event = events.popFirst() else { return nil }
    bytes -= event.input.count
    if event.isMessage { messages -= 1 }
    if let key = event.key, let count = changes[key] { changes[key] = count > 1 ? count - 1 : nil }
    return event
  }
}

extension HandlerEvent {
  fileprivate var isMessage: Bool { variables.event == "message" }

  /// The key of a tuple's change, as bytes: strings with different ones can be equal.
  fileprivate var key: [UInt8]? { variables.key.map { Array($0.utf8) } }
}
