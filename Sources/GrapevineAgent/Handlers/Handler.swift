// One handler: its events wait in the backlog, and threads of its own run its command for each.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport
import Synchronization

/// An event that a command runs for.
struct HandlerEvent: Sendable {
  var variables: EventVariables
  /// The standard input of the command.
  var input: HeardMessage.Content
  /// The sender, when its name is still to be looked up.
  var sender: MemberID?
  /// Its number in the spool; nil without one.
  var number: UInt64?
  /// How often its command was started.
  var starts = 0
  /// What the command for a tuple applies.
  var value: AppliedValue?

  /// Adds the name and address of the sender.
  mutating func take(_ label: MemberLabel) {
    (variables.name, variables.address, sender) = (label.name, label.address, nil)
  }
}

extension HandlerEvent {
  /// Returns nil for a gap, and for an event on the disk.
  init?(_ entry: BacklogEntry) {
    switch entry {
    case .gap, .spooled: return nil
    case .event(let event): self = event
    case .message(let message):
      self.init(
        variables: EventVariables(event: "message"), input: message.content, sender: message.head.sender)
      (variables.sender, variables.topic) = (message.head.sender.description, message.topic)
      (variables.isDirect, variables.time) = (message.head.isDirect, message.head.sentAt)
      (variables.isRepeated, variables.isHistory) = (message.head.mayBeRepeated, message.head.isHistory)
    }
  }
}

/// Runs a command for events, in their order.
final class Handler: Sendable {
  private struct State {
    /// Commands that run.
    var running = 0
    /// Those of the running commands that have failed and cannot be killed. Their events count as handled.
    var hung: Int = 0
    /// Commands that the stop has cut off.
    var interrupted: Int = 0
    /// After the stop, the events for which idle threads had already been woken; nil before.
    var lastStarts: Int?

    var isStopped: Bool { lastStarts != nil }
  }

  let intake: HandlerIntake
  let cursor: BacklogCursor
  /// The memory of a handler of tuples.
  let applied: AppliedTuples?
  private let backlog: ReaderBacklog
  /// Its lock precedes that of the backlog.
  private let state = Mutex(State())

  init(_ intake: HandlerIntake, _ applied: AppliedTuples?, _ backlog: ReaderBacklog) {
    (self.intake, self.applied, self.backlog, cursor) = (
      intake, applied, backlog, backlog.makeCursor(for: intake)
    )
  }

  var option: HandlerOption { intake.option }
  private var limits: HandlerLimits { intake.limits }
  private var log: HandlerLog { intake.log }

  /// Starts the threads that run commands.
  ///
  /// - Throws: `TransportError` when the process may have no more threads.
  func start(_ names: MemberNames, report: @escaping @Sendable (HandlerReport) async -> Void) throws {
    Task { [log] in await log.forward(to: report) }
    for _ in 0..<limits.count {
      let loop = try EventLoop(name: "handler")
      Task.detached(executorPreference: loop) { await self.work(names) }
    }
  }

  /// Ends the threads once no event is queued.
  func finish() { cursor.signal.finish() }

  /// Starts no more commands. Events are queued as before.
  func stop() {
    state.withLock {
      $0.lastStarts = $0.lastStarts ?? min(limits.count - $0.running, backlog.unreadCount(of: cursor))
    }
    finish()
  }

  /// Whether a command runs, or its reports are on their way to the log.
  var isRunning: Bool { state.withLock { $0.running - $0.hung + ($0.lastStarts ?? 0) > 0 } || !log.isEmpty }

  /// Events whose commands have not exited.
  var openCount: Int {
    state.withLock { $0.running - $0.hung + $0.interrupted + backlog.unreadCount(of: cursor) }
  }

  /// Returns the number of dropped events that were not yet reported, and resets it.
  func takeMissed() -> Int { backlog.takeMissed(of: cursor) }

  /// Reports an event whose command is not started again.
  func reportInterrupted() { log.add([.missed(1, .interrupted)]) }

  /// Queues an event that is no new message. Returns at once.
  func queue(_ event: HandlerEvent) {
    applied?.didQueue(event.key)
    backlog.post(event, to: cursor)
  }

  /// Queues an event of an earlier run.
  func restore(_ event: HandlerEvent, from file: CommandSpool.File) {
    if intake.isPaced { queue(event) } else { backlog.post(file, to: cursor) }
  }

  /// Waits for the next event; returns nil when the thread is to end.
  private func next() async -> BacklogCursor.Step? {
    while true {
      let (epoch, isFinished): (UInt64, Bool) = (cursor.signal.epoch, cursor.signal.isFinished)
      let step: BacklogCursor.Step? = state.withLock { state in
        guard state.lastStarts != 0 else { return nil }
        state.lastStarts? -= 1
        guard let step = backlog.next(for: cursor) else { return nil }
        state.running += 1
        return step
      }
      // After the stop, `Handlers.finish` reports them.
      let missed: Int = state.withLock { $0.isStopped } ? 0 : takeMissed()
      if missed > 0 { log.add([.missed(missed, .queueFull)]) }
      guard step == nil, !isFinished else { return step }
      await cursor.signal.wait(epoch)
    }
  }

  private func work(_ names: MemberNames) async {
    while case .entry(let entry, let number)? = await next() {
      let found: HandlerEvent? =
        if case .spooled(let file) = entry { intake.spool?.event(in: file) } else { HandlerEvent(entry) }
      guard var event = found else {
        state.withLock { $0.running -= 1 }
        continue
      }
      event.number = number
      if let sender = event.sender, let label = await names.label(of: sender) { event.take(label) }
      var (output, survivor): (HandlerOutput, KilledCommand?) = (HandlerOutput(), nil)
      let end = run(event, &output) { survivor = $0 }
      let isInterrupted: Bool = await isInterrupted(end)
      if !isInterrupted {
        if end.fault == nil {
          record(event, isRunning: false)
        } else {
          applied?.recordFailure(of: event.applied(by: option), at: event.key)
        }
        intake.forget(event.number)
      }
      log.add(output.finish().map { .output($0) } + [.end(end)])
      if !isInterrupted {
        if let survivor { wait(for: survivor) }
        applied?.didEnd(event.key)
      }
      state.withLock {
        ($0.running, $0.interrupted) = ($0.running - 1, $0.interrupted + (isInterrupted ? 1 : 0))
      }
    }
  }

  /// Blocks this thread until a command that cannot be killed has exited, so that no commands pile up behind
  /// it.
  private func wait(for survivor: KilledCommand) {
    state.withLock { $0.hung += 1 }
    survivor.waitForExit()
    state.withLock { $0.hung -= 1 }
  }

  /// Returns whether a command has failed while the agent stops, as when a signal reaches all of their processes.
  private func isInterrupted(_ end: ShellRun.End) async -> Bool {
    // The command may get that signal first. Chosen here: the agent has it within a second.
    for _ in 0..<100 where end.isSignalled && !state.withLock({ $0.isStopped }) {
      await Task.pause(for: .milliseconds(10))
    }
    return end.fault != nil && state.withLock { $0.isStopped }
  }

  /// Records the start or the exit of a command for a tuple.
  private func record(_ event: HandlerEvent, isRunning: Bool, process: Int32 = 0) {
    guard let applied else { return }
    var value: AppliedValue = event.applied(by: option)
    (value.starts, value.process) = (isRunning ? value.starts + 1 : 0, process)
    applied.record(isRunning || value.digest != 0 ? value : AppliedValue(), at: event.key)
  }

  /// Runs the command for an event.
  private func run(_ event: HandlerEvent, _ output: inout HandlerOutput, didSurvive: (KilledCommand) -> Void)
    -> ShellRun.End
  {
    if let number = event.number { intake.spool?.didStart(number) }
    record(event, isRunning: true)
    let run = ShellRun(
      command: option.command, environment: event.variables.all, patience: limits.time, joinsErrors: true)
    return run.run(
      event.input.withUnsafeBytes { Array($0) }, take: { output.take($0) },
      didStart: { record(event, isRunning: true, process: $0) }, didSurvive: didSurvive)
  }
}

/// The part of a command's output that fits into the log.
struct HandlerOutput {
  /// The most bytes of one run that are logged. Chosen here: a few screens.
  private static let limit = 16 << 10

  private var kept: [UInt8] = []
  private var count = 0

  mutating func take(_ bytes: [UInt8]) {
    kept += bytes.prefix(Self.limit - kept.count)
    count += bytes.count
  }

  /// Returns the lines, with a note of how many bytes were dropped.
  func finish() -> [String] {
    var lines = kept.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
    if count > kept.count { lines.append("... and \(count - kept.count) bytes more") }
    return lines
  }
}
