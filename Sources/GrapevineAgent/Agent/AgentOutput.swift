// The output of an agent: messages and events.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension Agent {
  /// The size of the output buffer. Chosen here: the size of a Linux pipe.
  private static var outputBytes: Int { 64 << 10 }

  /// Starts the reader of messages. Without an output it runs on the node's executor, and so wakes no other thread.
  func readMessages(of node: GossipNode) -> Task<Void, Never> {
    options.printsDeliveries
      ? Task(executorPreference: loop) { await self.printMessages(node.messages) }
      : Task(executorPreference: node.executor) { await Self.discard(node.messages) }
  }

  private static func discard(_ messages: Messages) async {
    for await _ in messages {}
  }

  private func printMessages(_ messages: Messages) async {
    var reader = messages.makeAsyncIterator()
    // Messages that are not written when the run ends are delivered again.
    reader.isConfirmed = true
    while let message = await reader.next(isolation: self) {
      if listeners?.isForAgent(message) != false {
        let sender = isForPeople ? await listeners?.names.label(of: message.sender)?.text : nil
        write { [isJSON = options.isJSON] in Report.delivery(message, isJSON, sender: sender, &$0) }
      }
      guard output.bytes.count >= Self.outputBytes || reader.isAtEndOfRun else { continue }
      flush()
      guard !isOutputClosed else {
        // The reader holds its unconfirmed messages until the node has left them to the next run.
        await leave()
        return withExtendedLifetime(reader) {}
      }
      reader.confirm()
      await Task.yield()
    }
  }

  func printDirect(_ messages: DirectSequence<DirectMessage>) async {
    for await message in messages where options.printsDeliveries {
      let sender = isForPeople ? await listeners?.names.label(of: message.run)?.text : nil
      write { [isJSON = options.isJSON] in Report.direct(message, isJSON, sender: sender, &$0) }
      guard output.bytes.count >= Self.outputBytes else { continue }
      flush()
      await Task.yield()
    }
  }

  /// Prints the large messages that could not be sent or received.
  func printTransfers(_ updates: AsyncStream<TransferUpdate>) async {
    for await update in updates {
      guard let end = TransferReport(update) else { continue }
      if options.isJSON { write { end.write(to: &$0) } } else { log.write(.warning, end.text) }
    }
  }

  /// Prints notices for people, on standard error in any case.
  func printNotices(_ notices: AsyncStream<Notice>) async {
    for await notice in notices {
      if options.isJSON, log.level >= .warning { write { notice.write(to: &$0) } }
      log.complain(Terminal.printable(notice.description))
      if notice.isRefusal { refusal = notice }
      if notice.kind == .wentBack { Task(executorPreference: loop) { await self.end(nil) } }
    }
  }

  /// Prints all events in their order; those of members with all that is known of the member.
  func printEvents(_ events: EventReader) async {
    while let next = await events.next() {
      if case .member = next.event { next.member.map(print) } else { await print(next.event) }
    }
  }

  /// Prints how many members were in the data directory, if there is one; damage on standard error in any case.
  func printSnapshot(_ recovery: SnapshotRecovery) {
    guard options.node.dataDirectory != nil else { return }
    if options.isJSON { write { Report.snapshot(recovery, &$0) } }
    guard let entry = recovery.logEntry else { return }
    if entry.level == .warning { return log.complain(entry.message) }
    if !options.isJSON { log.write(.info, entry.message) }
  }

  /// Prints how many tuples were in the data directory, if there is one; losses on standard error in any case.
  func printTuples(_ node: GossipNode, count: Int) {
    guard options.node.tupleStorage != nil else { return }
    let (recovery, findings) = (node.tupleRecovery, node.tupleStoreFindings)
    if options.isJSON { write { Report.tuples(recovery, findings, count: count, &$0) } }
    for text in Report.warnings(about: findings) { log.complain(text) }
    guard let entry = recovery.logEntry(count: count) else { return }
    if case .loaded(_, 0) = recovery, options.isJSON { return }
    log.write(entry.level == .warning ? .warning : .info, entry.message)
  }

  private func print(_ event: MemberEvent) {
    let level: LogLevel = event.change == .failed ? .warning : .info
    if options.isJSON {
      guard level <= log.level else { return }
      write { MemberReport.event(event, at: MonotonicClock.now().nanoseconds, &$0) }
    } else {
      log.write(level, MemberReport.text(event))
    }
  }

  private func print(_ event: Event) async {
    let sender: String? = if case .gap = event { await node?.sender(ofGap: event) } else { nil }
    if options.isJSON {
      if event.level <= log.level { write { Report.event(event, sender: sender, &$0) } }
    } else if let text = Report.text(event, sender: sender, name: await names(in: event)) {
      log.write(event.level, text)
    }
    if case .nameConflict(let holder) = event { nameHolder = holder }
    // While joining, `join` fails with this.
    guard event == .lifecycle(.disconnected), hasJoined, !isEnding, let failure = nameFailure else { return }
    log.write(.error, "\(failure)")
    Task(executorPreference: loop) { await self.end(self.exitCode(of: failure)) }
  }

  /// The error of an agent whose name another member was found to have; nil for others.
  var nameFailure: JoinError? {
    nameHolder.map { .nameTaken(name: options.node.core.membership?.name ?? "", by: $0.text) }
  }

  /// Prints that a line was broadcast.
  func tookLine(_ line: [UInt8], isLarge: Bool, sequence: UInt64, at: UInt64) {
    guard options.isJSON, options.printsDeliveries else { return }
    write { Report.broadcast(line, isLarge: isLarge, sequence: sequence, at: at, &$0) }
  }

  /// Warns that the input looks like a text of Windows.
  func tookMarkedLine(_ mark: (found: String, remedy: String)) {
    log.complain(
      "the first line has \(mark.found), and lines are sent as they are: pipe a text through '\(mark.remedy)'"
    )
  }

  /// Prints that a line was rejected as too long.
  func refusedLine(bytes: Int, limit: Int) {
    log.complain("a line of \(bytes) bytes was not sent: messages are limited to \(limit) bytes")
    guard options.isJSON else { return }
    write { Report.refused(bytes: bytes, limit: limit, &$0) }
  }

  /// Whether messages are printed on a terminal, where senders are shown by name.
  private var isForPeople: Bool { !options.isJSON && Standard.isOutputTerminal }

  /// Returns a lookup of the names of an event's members.
  private func names(in event: Event) async -> (MemberID) -> String? {
    guard let names = listeners?.names else { return { String($0.description.prefix(8)) } }
    for run in event.runs { _ = await names.label(of: run) }
    return { names.known($0)?.name.map(Terminal.printable) }
  }

  /// Buffers output, which is flushed once the agent is idle.
  func write(_ body: (inout JSONWriter) -> Void) {
    body(&output)
    guard !isFlushPlanned else { return }
    isFlushPlanned = true
    Task { flush() }
  }

  func write(event name: String, _ fields: (inout JSONWriter) -> Void) { write { $0.event(name, fields) } }

  func flush() {
    isFlushPlanned = false
    guard !output.bytes.isEmpty else { return }
    var news: String?
    let code = Standard.tell(output.bytes) { news = $0 }
    output.removeAll()
    if let news { complain(ofOutput: news) }
    // The output's reader has closed it, so the agent leaves.
    guard let code else { return }
    isOutputClosed = true
    if !isEnding { Task(executorPreference: loop) { await self.end(code) } }
  }

  /// Reports that lines are dropped, or were.
  private func complain(ofOutput text: String) {
    log.complain(text)
    guard options.isJSON, !Standard.isOutputLost else { return }
    write(event: "notice") { object in
      object.field("kind", "linesDropped")
      object.field("text", text)
    }
  }
}
