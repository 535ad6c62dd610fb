// Changes of a running agent: options that are read again, and handlers.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineSecurity
import GrapevineTransport
import Synchronization

/// The outcomes of reloads. `info` reports them, so that the sender of a SIGHUP can confirm its effect.
final class ReloadCounts: Sendable {
  let succeeded = Atomic<Int>(0)
  let failed = Atomic<Int>(0)
}

extension Agent {
  /// The options that a reload applies immediately.
  private static let changeable: Set<String> = [
    "--tag", "--topic", "--on", "--on-limit", "--on-timeout", "--log-level", "--rate-limit",
    "--link-rate-limit", "--on-missed", "--keep",
  ]

  /// The options for joining, which is over. A change applies at the next start and is not reported.
  private static let forStart: Set<String> = [
    "--join", "--join-timeout", "--wait-for-contacts", "--serve-alone-after",
  ]

  /// Installs the handlers that the options name.
  func setHandlers(_ options: AgentOptions) async throws {
    await answerProgram?.setLimits(options.handlerLimits)
    guard let listeners else { return }
    try await listeners.setHandlers(options.handlers, options.handlerLimits) { [weak self] in
      await self?.tell($0)
    }
  }

  /// Applies reloaded options, or reports why they cannot be read. The service manager waits until this ends.
  func reload(_ read: Result<AgentOptions, UsageError>) async {
    if isReady { manager.tell(.reloading) }
    switch read {
    case .success(let new): await take(new)
    case .failure(let error): failReload("nothing was reloaded: \(error.message)")
    }
    if isReady { manager.tell(.ready) }
  }

  /// Reloads the keys, and applies the options that can change at run time.
  private func take(_ new: AgentOptions) async {
    guard !isEnding, let node else { return }
    let changed = Self.changeable.filter { new.given[$0] != present.given[$0] }.sorted()
    // Fixed options still have their values from the start, so new ones are compared with those.
    let fixed = new.given.keys.filter {
      !Self.changeable.contains($0) && !Self.forStart.contains($0) && new.given[$0] != options.given[$0]
    }.sorted()
    // The Redis port keeps its access until a restart.
    do throws(UsageError) { try options.redis?.checkAccess(handlers: new.handlers, answers: false) } catch {
      return failReload("nothing was reloaded: \(error.message), and restart the agent")
    }
    do {
      try keys?.reload()
      if changed.contains("--tag") { try await setTags(new.node.core.membership?.tags ?? [:], node) }
      try await node.setSendingLimits(new.node.core.sending)
      if changed.contains("--keep") { await node.setKeptBytes(new.node.core.keptBytes) }
      isLimited.withLock { $0 = new.node.core.sending != SendingRules() }
      if changed.contains("--topic") { try await listeners?.setTopics(new.topics) }
      try await setHandlers(new)
    } catch {
      return failReload("the reload was incomplete: \(error)")
    }
    log.level = new.logLevel
    present = new
    reloads.succeeded.add(1, ordering: .releasing)
    if !fixed.isEmpty {
      log.complain("restart the agent to apply these changes: \(fixed.joined(separator: ", "))")
    }
    tellReload(changed, isAll: fixed.isEmpty)
  }

  private func failReload(_ reason: String) {
    log.write(.error, reason)
    reloads.failed.add(1, ordering: .releasing)
  }

  private func setTags(_ new: [String: String], _ node: GossipNode) async throws {
    let fault = try await tags?.reload(given: new) { @Sendable in try await node.members.setTags($0) }
    if let fault { log.complain("the tags could not be saved: \(fault)") }
  }

  private func tellReload(_ changed: [String], isAll: Bool) {
    guard options.isJSON else {
      let nothing = isAll ? "no option has changed" : "nothing else has changed"
      let names = changed.isEmpty ? nothing : "changed: " + changed.joined(separator: ", ")
      let sealing = keys?.sealing.map { "; key \($0) encrypts traffic" } ?? ""
      return log.write(.info, "reloaded; \(names)\(sealing)")
    }
    write(event: "reloaded") { object in
      object.field("changed", list: changed)
    }
  }

  /// Prints the counters; as text even while the output is blocked.
  nonisolated func tellCounters() {
    guard let node = reachable.withLock({ $0 }) else { return }
    // A thread of its own, since the log may be read slowly.
    guard !options.isJSON, let writer = try? EventLoop(name: "counters") else {
      Task(executorPreference: loop) { await self.write(await node.statistics) }
      return
    }
    Task(executorPreference: writer) { [log] in log.tell(Report.text(await node.statistics)) }
  }

  private func write(_ statistics: GossipNode.Statistics) {
    write { Report.counters(statistics, &$0) }
  }

  /// Logs the output of a command of `--on`, or how it ended.
  func tell(_ report: HandlerReport) {
    guard report.level <= log.level else { return }
    guard options.isJSON else { return log.write(report.level, report.text) }
    write { report.write(to: &$0) }
  }
}
