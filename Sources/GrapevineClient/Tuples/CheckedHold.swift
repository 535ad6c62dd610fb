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
    /// Nil until a check has failed, or enough checks have succeeded.
    var isHealthy: Bool?
    var isStopped: Bool = false
  }

  /// The bytes of a check's output that are logged. Chosen here: a screen.
  private static let outputLimit: Int = 4 << 10

  private let check: HealthCheck
  private let state = Mutex(State())
  private let killer = CommandKiller()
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
    // A container's first process inherits all orphans there, such as the children of a killed check.
    let reapsOrphans: Bool = getpid() == 1
    // If it is ignored, the system discards the exit status of children (waitpid(2)).
    signal(SIGCHLD, SIG_DFL)
    Signals.block(reapsOrphans ? [SIGCHLD] : [])
    if reapsOrphans { try start("reaper") { reapOrphans() } }
    try start("check") { hold.repeatChecks() }
    try start("holder") { hold.keep(TupleHolder(call, value)) }
    _ = Signals.wait()
    hold.stop()
    TupleHolder.log("stopping, so the tuple is not held")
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

  private static func reapOrphans() {
    var (signals, number): (sigset_t, Int32) = (Signals.set([SIGCHLD]), 0)
    while true {
      _ = sigwait(&signals, &number)
      OwnChildren.reapOrphans()
    }
  }

  private static func sleep(until end: Instant) {
    while case let now = MonotonicClock.now(), now < end {
      poll(nil, 0, Int32(clamping: end.since(now) / 1_000_000 + 1))
    }
  }

  private func stop() {
    state.withLock { $0.isStopped = true }
    killer.killAll()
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
    var streak: (failures: Int, successes: Int) = (0, 0)
    var survivor: KilledCommand?
    while !state.withLock({ $0.isStopped }) {
      var output: [UInt8] = []
      let next: Instant = MonotonicClock.now() + check.interval
      let fault: String? =
        survivor == nil ? runCheck(&output) { survivor = $0 } : "an earlier check is still running"
      streak = fault == nil ? (0, streak.successes + 1) : (streak.failures + 1, 0)
      let isChanged: Bool = state.withLock { state in
        let isHealthy: Bool = fault == nil
        let needed: Int = isHealthy ? check.successes : state.isHealthy == true ? check.failures : 1
        guard max(streak.failures, streak.successes) >= needed else { return false }
        return exchange(&state.isHealthy, with: isHealthy) != isHealthy && !state.isStopped
      }
      if isChanged {
        _ = Standard.write([0], to: alarm[1])
        log(fault, failures: streak.failures, output)
      } else if fault == nil, state.withLock({ $0.isHealthy != true && !$0.isStopped }) {
        TupleHolder.log("the check succeeded (\(streak.successes) of \(check.successes))")
      }
      if survivor?.waitForExit(until: next) == true { survivor = nil }
      Self.sleep(until: next)
    }
  }

  /// Runs one check. Returns its failure, in words; nil for a success.
  private func runCheck(_ output: inout [UInt8], didSurvive: (KilledCommand) -> Void) -> String? {
    var isHung: Bool = false
    let fault: String? = ShellRun(command: check.command, patience: check.timeout, joinsErrors: true).run(
      [], killer: killer, take: { output += $0.prefix(Self.outputLimit - output.count) },
      didSurvive: {
        isHung = true
        didSurvive($0)
      }
    ).fault
    if isHung, let fault { TupleHolder.log("no check starts until the last one exits, because \(fault)") }
    return fault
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
