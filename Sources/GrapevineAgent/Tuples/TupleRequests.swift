// The control socket's requests about tuples.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  static func tupleCount(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "tuple-count", usage: "tuple-count") { words, answer in
      try check(words, of: "tuple-count")
      let state: ReadState = try await node.tupleReadState()
      let count = await node.tuples.count
      let store = await node.statistics.tupleStore
      try await end(answer) { object in
        object.field("count", count)
        object.fields(of: state)
        if let store { object.field("store") { TupleReport.fields(of: store, &$0) } }
      }
    }
  }

  /// Waits until the agent is ready, and refuses the request when that lasts too long.
  static func awaitWholeMap(_ node: GossipNode, for purpose: String) async throws {
    let end = ContinuousClock.now + syncWait
    while await !node.isReady, ContinuousClock.now < end { try await Task.sleep(for: .milliseconds(10)) }
    guard await !node.isReady else { return }
    var state: String =
      await node.awaitsContacts ? "is not ready without its seeds, which may have tuples" : "is not ready"
    state += ", so it cannot"
    if let progress = await node.tupleProgress, progress.present < progress.expected {
      state = "has \(progress.present) of \(progress.expected) tuples, too few to"
    }
    throw ControlFailure(
      "the agent \(state) \(purpose): wait until 'grapevine health' succeeds", reason: "notReady")
  }

  /// Sends the line by which a watch that began too early learns that its state is whole.
  static func announceReadiness(_ answer: ControlAnswer) async throws {
    try await answer.send { writer in
      writer.event("ready") { object in
        object.field("ready", true)
      }
    }
  }

  /// The longest wait for the tuples. Chosen here: a full map of 64 MiB arrives sooner on a local network.
  private static var syncWait: Duration { .seconds(3) }

  /// Sends the last line; in a watch, the line after the present tuples.
  nonisolated(nonsending) static func end(_ answer: ControlAnswer, _ fields: (inout JSONWriter) -> Void)
    async throws
  {
    try await answer.post { end(&$0, fields) }
  }

  static func end(_ writer: inout JSONWriter, _ fields: (inout JSONWriter) -> Void) {
    writer.object { object in
      object.field("end", true)
      fields(&object)
      object.field("at", MonotonicClock.now().nanoseconds)
    }
  }

  /// Answers with an error that programs can distinguish from others, when the body throws one.
  nonisolated(nonsending) static func reporting(
    _ answer: ControlAnswer, _ body: nonisolated(nonsending) () async throws -> Void
  ) async throws {
    do {
      try await body()
    } catch let error as TupleError {
      try await answer.post { TupleReport.error(error, &$0) }
    } catch let error as ControlFailure {
      try await answer.server.post(ControlServer.line("\(error)", reason: error.reason), to: answer.client)
    } catch let error as TupleStoreError {
      try await answer.post { TupleReport.error(error, &$0) }
    }
  }
}

extension JSONWriter {
  mutating func fields(of outcome: HeldTuples.Outcome) {
    if let version = outcome.version { field("version", version) }
    if outcome.wasHeld { field("held", true) }
  }
}
