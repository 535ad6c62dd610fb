// `grapevine tuples hold --check`: a tuple that lasts while a check succeeds.
//
// Checks and the connection each have a thread, so that neither a hanging check nor a stopped agent delays the other, or a signal.

import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport
import Synchronization

/// Runs checks, and holds a tuple by their verdict.
final class CheckedHold: Sendable {
  private struct State {
    /// Nil before the first check has ended.
    var isHealthy: Bool?
    var isStopped: Bool = false
    /// The process group of the running check.
    var process: pid_t?
  }

  /// The bytes of a check's output that are logged. Chosen here: a screen.
  private static let outputLimit: Int = 4 << 10

  private let check: HealthCheck
  private let state = Mutex(State())
  /// A pipe that wakes the holder.
  private let alarm: [Int32]

  private init(_ check: HealthCheck) throws(ControlFailure) {
    var ends: [Int32] = [-1, -1]
    let error: Int32 = OpenDescriptor.pipe(&ends)
    guard error == 0 else { throw ControlFailure("cannot create a pipe", error: -error) }
    (self.check, alarm) = (check, ends)
  }

  /// Runs until a signal arrives, or another writer ends the tuple.
  static func run(_ call: TuplesCall, _ check: HealthCheck) throws(ControlFailure) -> Never {
    let (hold, value): (CheckedHold, [UInt8]) = (try CheckedHold(check), try call.value())
    Signals.block()
    try start("check") { hold.repeatChecks() }
    try start("holder") { hold.keep(TupleHolder(call, value)) }
    _ = Signals.wait()
    hold.stop()
    TupleHolder.log("stopping: the tuple is not held any more")
    try start("linger") {
      sleep(until: MonotonicClock.now() + check.linger)
      _exit(ExitCode.success)
    }
    while Signals.waitForSecond(limit: .seconds(3_600)) == nil {}
    _exit(ExitCode.success)
  }

  private static func start(_ name: String, _ body: @escaping @Sendable () -> Void) throws(ControlFailure) {
    let error: Int32 = startThread(name: name, stackBytes: 1 << 20, body)
    guard error == 0 else { throw ControlFailure("cannot start a thread", error: error) }
  }

  private static func sleep(until end: Instant) {
    while case let now = MonotonicClock.now(), now < end {
      poll(nil, 0, Int32(clamping: end.since(now) / 1_000_000 + 1))
    }
  }

  private func stop() {
    state.withLock { state in
      state.isStopped = true
      if let process = state.process { kill(-process, SIGKILL) }
    }
    _ = Standard.write([0], to: alarm[1])
  }

  private func keep(_ given: TupleHolder) {
    var (holder, byte): (TupleHolder, UInt8) = (given, 0)
    while true {
      if !state.withLock({ $0.isHealthy == true && !$0.isStopped }) {
        holder.release()
      } else if !holder.maintain() {
        stop()
        _exit(holder.exitCode)
      }
      if holder.wait(for: alarm[0]) { read(alarm[0], &byte, 1) }
    }
  }

  private func repeatChecks() {
    let shell = ShellRun(command: check.command, patience: check.timeout, joinsErrors: true)
    var failures: Int = 0
    while !state.withLock({ $0.isStopped }) {
      var output: [UInt8] = []
      let next: Instant = MonotonicClock.now() + check.interval
      let fault: String? = shell.run(
        [], take: { output += $0.prefix(Self.outputLimit - output.count) },
        didStart: { process in
          state.withLock { if $0.isStopped { kill(-process, SIGKILL) } else { $0.process = process } }
        }
      ).fault
      failures = fault == nil ? 0 : failures + 1
      let isChanged: Bool = state.withLock { state in
        let isHealthy: Bool = failures < (state.isHealthy == true ? check.failures : 1)
        state.process = nil
        return exchange(&state.isHealthy, with: isHealthy) != isHealthy && !state.isStopped
      }
      if isChanged {
        _ = Standard.write([0], to: alarm[1])
        log(fault, failures: failures, output)
      }
      Self.sleep(until: next)
    }
  }

  private func log(_ fault: String?, failures: Int, _ output: [UInt8]) {
    TupleHolder.log(
      fault.map { "the check has failed \(counted(failures, "time")), so the tuple is not held: \($0)" }
        ?? "the check succeeds")
    for line in output.split(separator: UInt8(ascii: "\n")) {
      TupleHolder.log("check: " + Terminal.printable(String(decoding: line, as: UTF8.self)))
    }
  }
}
