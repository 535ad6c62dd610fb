// One connection to a control socket, at the agent's end.

import GrapevineCore

/// The state of a client, and its bytes on the way.
final class ControlClient {
  /// The progress of its present request.
  enum Stage {
    case line
    /// A complete line waits until other clients are answered.
    case held
    case value(ControlRequest, words: [[UInt8]], length: Int)
    case answering(isLong: Bool)
    /// The answer is whole, and the connection ends once it is sent.
    case answered
  }

  /// The limit against which it counts, besides that of long answers.
  enum Load { case newcomer, read, write }

  let descriptor: Int32
  /// Whether it may send only the requests of `AdmittedGroup`.
  let isRestricted: Bool
  var stage: Stage = .line
  var input: ControlInput = ControlInput()
  /// Whether it has shut its side of the connection down.
  var hasEnded: Bool = false
  /// Whether further requests may follow an answer.
  var isKeptOpen: Bool = false
  /// Whether the output waits for the answers to further requests that have arrived.
  var isCorked: Bool = false
  /// Whether the present answer is for several requests.
  var isBatch: Bool = false
  /// Bytes that are queued for the client.
  var outgoing: [UInt8] = []
  /// How much of `outgoing` was sent.
  var taken = 0
  /// A complete request that the task has not begun.
  var next: (request: ControlRequest, call: ControlCall)?
  /// The task that writes the answers; nil without a request.
  var answer: Task<Void, Never>?
  /// Whether the rest waits until the client reads more.
  var isBlocked = false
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
  /// Returns lines that wait for the end of the present answer.
  var reports: (@Sendable () -> [UInt8])?
  /// The waiting writer; it learns whether the client is still connected.
  var waiter: UnsafeContinuation<Bool, Never>?
  /// Whether its answer reads all further input itself, with `ControlServer.receive`.
  var isDuplex: Bool = false
  /// That answer, while it waits for input.
  var reader: UnsafeContinuation<Void, Never>?
  /// The events for which its descriptor is watched.
  var watched = (reads: true, writes: false)

  init(descriptor: Int32, isRestricted: Bool, deadline: Instant) {
    self.isRestricted = isRestricted
    self.descriptor = descriptor
    self.deadline = deadline
  }

  /// Bytes that wait, without pages that are not made yet.
  var backlog: Int { outgoing.count - taken }

  /// Whether nothing is left to send.
  var isIdle: Bool { backlog == 0 && pages == nil }

  /// Whether some of its request was not received yet, or the request is held.
  var isAsking: Bool {
    switch stage {
    case .line, .held, .value: true
    case .answering, .answered: false
    }
  }

  /// Whether its next line can be handled. A client that reads no answers gets no further ones.
  var takesLine: Bool {
    guard case .line = stage else { return false }
    return pages == nil && backlog < ControlServer.outputMark
  }

  /// The events to watch for. A disconnect is reported regardless.
  var interest: (reads: Bool, writes: Bool) {
    if case .value = stage { return (!hasEnded, isBlocked) }
    if isDuplex { return (!hasEnded && input.count <= ControlServer.readAhead, isBlocked) }
    // Reading ahead saves two changes of the interest for each request.
    return (!hasEnded && (takesLine || isKeptOpen && input.count < ControlServer.readAhead), isBlocked)
  }

  var load: Load? {
    switch stage {
    case .line, .held: isKeptOpen ? nil : .newcomer
    case .value, .answering(isLong: false): isWrite ? .write : .read
    case .answering, .answered: nil
    }
  }

  /// Whether it may stay for long.
  var isLong: Bool { if case .answering(isLong: true) = stage { true } else { isKeptOpen } }

  /// The missing part of the value, as text; nil when no value is awaited.
  var missing: String? {
    guard case .value(_, _, let length) = stage else { return nil }
    return "the value was announced with \(length) bytes, and \(input.count) were received: nothing was done"
  }

  /// Adds bytes behind everything else.
  func append(_ bytes: [UInt8]) {
    if pages == nil { outgoing += bytes } else { later += bytes }
  }

  /// Makes pages until `mark` bytes wait.
  func fill(upTo mark: Int) {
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
  func take(_ count: Int) {
    taken += count
    // Moving the rest only when it is the smaller half keeps the cost of all moves within that of all bytes.
    guard taken * 2 >= outgoing.count else { return }
    outgoing.removeFirst(taken)
    taken = 0
  }
}
