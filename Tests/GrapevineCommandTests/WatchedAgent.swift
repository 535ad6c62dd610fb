// An agent whose events are collected while it runs, so that a test can wait for its output.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

/// A running agent of a cluster on this machine.
final class WatchedAgent: @unchecked Sendable {
  private let running: RunningProgram
  private let changed = NSCondition()
  private var events: [JSONValue] = []
  private var unfinished: [UInt8] = []
  private var hasEnded = false

  /// Seconds between probes. A suspicion lasts at least four of them, so a member outlives a pause of two seconds.
  static let probeInterval = "0.5"

  /// Starts an agent that probes twice a second.
  convenience init(
    _ more: [String] = [], bind: String = "127.0.0.1:0", join: String? = nil, control: String = "none"
  ) throws {
    var line = [
      "agent", "--json", "--bind", bind, "--probe-interval", Self.probeInterval, "--control", control,
    ]
    if let join { line += ["--join", join] }
    try self.init(running: line + more)
  }

  /// Starts the program with a command line of its own, which must print JSON.
  init(running line: [String]) throws {
    running = try RunningProgram(line)
    // A thread and not a task: reading blocks. While it does, it keeps nothing alive but the pipe.
    let output = running.output.fileHandleForReading
    Thread { [weak self] in
      while true {
        // Before `self` is looked at: it would live for as long as this waits.
        let data = output.availableData
        guard self?.take(data) == true else { return }
      }
    }.start()
  }

  /// Takes new output; false at its end.
  private func take(_ data: Data) -> Bool {
    changed.withLock {
      unfinished += data
      while let stop = unfinished.firstIndex(of: 0x0a) {
        if let event = try? JSONReader.read(unfinished[..<stop]) { events.append(event) }
        unfinished.removeSubrange(...stop)
      }
      hasEnded = data.isEmpty
      changed.broadcast()
    }
    return !data.isEmpty
  }

  /// Its output so far.
  var printed: [JSONValue] { changed.withLock { events } }

  /// Whether nothing more will be printed.
  var isEnded: Bool { changed.withLock { hasEnded } }

  /// Waits until its output meets a condition; false when it ends before, or the time is over.
  func wait(seconds: Double = 60, until isThere: ([JSONValue]) -> Bool) -> Bool {
    let limit = Date(timeIntervalSinceNow: seconds)
    return changed.withLock {
      while !isThere(events) {
        guard !hasEnded, changed.wait(until: limit) else { return isThere(events) }
      }
      return true
    }
  }

  /// Its address, once it has said so.
  func address() throws -> String {
    _ = wait { $0.contains { $0["event"]?.text == "listening" } }
    return try #require(printed.first { $0["event"]?.text == "listening" }?["address"]?.text)
  }

  /// Waits until it is a member, which it is not yet when it says its address; false when it ends before.
  func connects() -> Bool { wait { $0.contains { $0["state"]?.text == "connected" } } }

  /// Writes to its standard input.
  func say(_ text: String) { running.say(text) }

  /// Sends a signal, unless it has ended already.
  func signal(_ number: Int32) { running.send(number) }

  /// Stops it until SIGCONT, and waits for that: its threads run on until one of them has taken the signal.
  func freeze() {
    running.send(SIGSTOP)
    var information = siginfo_t()
    let process = id_t(running.process.processIdentifier)
    while waitid(P_PID, process, &information, WSTOPPED | WEXITED | WNOWAIT) < 0, errno == EINTR {}
  }

  /// Waits until it ends and `printed` is complete; returns its standard error and its exit code.
  func finish() -> (error: String, code: Int32) {
    let error = running.error.fileHandleForReading.readDataToEndOfFile()
    running.process.waitUntilExit()
    _ = wait { _ in false }
    return (String(decoding: error, as: UTF8.self), running.process.terminationStatus)
  }
}

extension [JSONValue] {
  /// Changes of the member at the address, in order.
  func changes(of address: String) -> [String] {
    compactMap { $0["event"]?.text == "member" && $0["address"]?.text == address ? $0["change"]?.text : nil }
  }

  /// Whether the last that became of each of them is one of these.
  func last(of addresses: [String], isOneOf changes: Set<String>) -> Bool {
    addresses.allSatisfy { self.changes(of: $0).last.map(changes.contains) ?? false }
  }

  /// The last event of the member at the address with the given change.
  func last(_ change: String, of address: String) -> JSONValue? {
    last { $0["event"]?.text == "member" && $0["address"]?.text == address && $0["change"]?.text == change }
  }
}
