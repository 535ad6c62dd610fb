// Carries the reports of a handler to the log, so that no command waits for the log's reader.

import Synchronization

/// The reports of commands that have run, until the log has taken them.
final class HandlerLog: Sendable {
  /// The runs whose reports wait at most. Chosen here: 4 MiB of output.
  private static let limit: Int = 256

  private let handler: String
  private let runs: AsyncStream<[HandlerReport.What]>
  private let input: AsyncStream<[HandlerReport.What]>.Continuation
  /// The runs that wait or are being reported, and those that were dropped since the last report.
  private let counts: Mutex<(open: Int, dropped: Int)> = Mutex((0, 0))

  init(handler: String) {
    self.handler = handler
    (runs, input) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(Self.limit))
  }

  /// Whether the log has all reports.
  var isEmpty: Bool { counts.withLock { $0.open == 0 } }

  /// Queues the reports of one run, and returns at once.
  func add(_ reports: [HandlerReport.What]) {
    counts.withLock { $0.open += 1 }
    guard case .dropped = input.yield(reports) else { return }
    counts.withLock { $0 = ($0.open - 1, $0.dropped + 1) }
  }

  /// Ends `forward` after the queued reports.
  func finish() { input.finish() }

  func forward(to report: @Sendable (HandlerReport) async -> Void) async {
    for await run in runs {
      let dropped = counts.withLock { counts in
        defer { counts.dropped = 0 }
        return counts.dropped
      }
      for what in (dropped > 0 ? [.unlogged(dropped)] : []) + run {
        await report(HandlerReport(handler: handler, what: what))
      }
      counts.withLock { $0.open -= 1 }
    }
  }
}
