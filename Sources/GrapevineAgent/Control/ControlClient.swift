// One connection to a control socket, at the agent's end.

import GrapevineCore

/// The state of a client, and its bytes on the way.
struct ControlClient {
  let descriptor: Int32
  /// The line, and after it the value, as far as it was received.
  var incoming: [UInt8] = []
  /// A request that waits for its value: the request, its words, and the length of the value.
  var announced: (request: ControlRequest, words: [[UInt8]], length: Int)?
  /// A complete line, and the bytes after it, that wait until other clients are answered.
  var held: [UInt8]?
  /// Bytes that are queued for the client.
  var outgoing: [UInt8] = []
  /// How much of `outgoing` was sent.
  var taken = 0
  /// The task that writes the answer; nil without a request.
  var answer: Task<Void, Never>?
  /// Whether the answer is whole, so that the connection ends once it is sent.
  var isAnswered = false
  /// Whether the rest waits until the client reads more.
  var isBlocked = false
  /// Whether its answer may be long-running. It does not count against the limit of ordinary clients then.
  var isLong = false
  /// Whether its request may wait for room in the node.
  var isWrite: Bool = false
  /// Whether it may read nothing for as long as it likes.
  var mayPause = false
  /// When the client is dropped unless it has sent its request or read some more by then.
  var deadline: Instant
  /// A long list that is being sent: its pages by number, nil behind the last.
  var pages: (@Sendable (Int) -> [UInt8]?)?
  /// The number of the next page.
  var nextPage = 0
  /// Bytes that follow the list.
  var later: [UInt8] = []
  /// The waiting writer; it learns whether the client is still connected.
  var waiter: UnsafeContinuation<Bool, Never>?
  /// The events for which its descriptor is watched.
  var watched = (reads: true, writes: false)

  init(descriptor: Int32, deadline: Instant) {
    self.descriptor = descriptor
    self.deadline = deadline
  }

  /// Bytes that wait, without pages that are not made yet.
  var backlog: Int { outgoing.count - taken }

  /// Whether nothing is left to send.
  var isIdle: Bool { backlog == 0 && pages == nil }

  /// Whether some of its request was not received yet.
  var isAsking: Bool { answer == nil && !isAnswered }

  /// The events to watch for. Nothing is read after the request; a disconnect is reported regardless.
  var interest: (reads: Bool, writes: Bool) { (isAsking && held == nil, isBlocked) }

  /// Whether its line was not received yet.
  var isNewcomer: Bool { isAsking && announced == nil }

  /// Whether it uses the agent's time, or memory for its input.
  var isBusy: Bool { announced != nil || (answer != nil && !isLong) }

  /// The missing part of the value, as text; nil when no value is awaited.
  var missing: String? {
    announced.map {
      "the value was announced with \($0.length) bytes, and \(incoming.count) were received: nothing was done"
    }
  }

  /// Adds bytes behind everything else.
  mutating func append(_ bytes: [UInt8]) {
    if pages == nil { outgoing += bytes } else { later += bytes }
  }

  /// Makes pages until `mark` bytes wait.
  mutating func fill(upTo mark: Int) {
    while let pages, backlog < mark {
      if let page = pages(nextPage) {
        outgoing += page
        nextPage += 1
      } else {
        self.pages = nil
        outgoing += later
        later = []
      }
    }
  }

  /// Records how many bytes were sent.
  mutating func take(_ count: Int) {
    taken += count
    // Moving the rest only when it is the smaller half keeps the cost of all moves within that of all bytes.
    guard taken * 2 >= outgoing.count else { return }
    outgoing.removeFirst(taken)
    taken = 0
  }
}
