// A shell command that answers questions for an agent.
//
// Up to `--on-limit` commands run at once. Later questions are queued, and dropped at their deadline. A command
// whose asker has stopped waiting is killed only when a queued question needs its place, because it may have
// side effects. The next command does not wait until an answer is acknowledged.

import Grapevine
import GrapevineConsole
import GrapevineControl
import GrapevineCore
import GrapevineTransport

/// Answers questions with the output of a command.
actor AnswerProgram {
  /// A command that has not exited.
  private struct Running {
    let question: MemberQuestion
    let task: Task<Void, Never>
  }

  /// The highest value of `limit`.
  static let outputLimit: Int = ShellCall.highestLimit
  /// How often a queued question looks for abandoned commands: a small share of the time that askers wait.
  private static let checkInterval: Duration = .milliseconds(100)

  private let command: String
  /// The maximum length of an answer, in bytes; longer output is truncated.
  private let limit: Int
  private var limits: HandlerLimits
  private let log: AgentLog
  private let loop: EventLoop
  private var running: [Int: Running] = [:]
  private var lastNumber: Int = 0
  /// Resumes the question that waits for a place.
  private var waiter: CheckedContinuation<Void, Never>?

  nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

  init(command: String, limit: Int, _ limits: HandlerLimits, log: AgentLog, on loop: EventLoop) {
    (self.command, self.limit, self.limits, self.log, self.loop) = (command, limit, limits, log, loop)
  }

  /// Applies reloaded limits to the commands that start from now on.
  func setLimits(_ limits: HandlerLimits) { self.limits = limits }

  /// Answers questions until the node leaves.
  func answerQuestions(of node: GossipNode) async {
    for await question in node.questions {
      guard await waitForPlace(question, node) else { continue }
      lastNumber += 1
      let number: Int = lastNumber
      let task: Task<Void, Never> = Task(executorPreference: loop) {
        await self.answer(question, number, node)
      }
      running[number] = Running(question: question, task: task)
    }
  }

  /// Waits until another command may start. Returns false if the asker stops waiting first.
  private func waitForPlace(_ question: MemberQuestion, _ node: GossipNode) async -> Bool {
    while await node.isAwaited(question) {
      guard running.count >= limits.count else { return true }
      await cancelAbandoned(node)
      guard running.count >= limits.count else { continue }
      let timer: Task<Void, any Error> = Task(executorPreference: loop) {
        try await Task.sleep(for: Self.checkInterval)
        await self.wake()
      }
      await withCheckedContinuation { waiter = $0 }
      timer.cancel()
    }
    return false
  }

  /// Kills the oldest command whose asker has stopped waiting.
  private func cancelAbandoned(_ node: GossipNode) async {
    for (_, command) in running.sorted(by: { $0.key < $1.key }) where !command.task.isCancelled {
      if await !node.isAwaited(command.question) { return command.task.cancel() }
    }
  }

  private func wake() { waiter.take()?.resume() }

  private func didExit(_ number: Int) {
    running[number] = nil
    wake()
  }

  private func answer(_ question: MemberQuestion, _ number: Int, _ node: GossipNode) async {
    var call: ShellCall = ShellCall(command: command, limit: limit, timeout: limits.time)
    call.environment = await variables(question, node)
    call.log = { [log] in log.write(.info, "--answer: \($0)") }
    call.didExit = { [loop] in Task(executorPreference: loop) { await self.didExit(number) } }
    do throws(ControlFailure) {
      let output: ShellCall.Output = try await call.output(for: question.payload)
      if let cause = output.truncation {
        let remedy: String = limit < Self.outputLimit ? ": raise --answer-limit" : ""
        log.complain("the reply of the --answer command was truncated to \(limit) bytes: \(cause)\(remedy)")
      }
      // In a task of its own: an answered question is no longer awaited, so this task may be cancelled.
      Task(executorPreference: loop) { await self.send(output, to: question) }
    } catch  where Task.isCancelled {
      log.complain(
        "the --answer command was killed: its requester had stopped waiting, and another was queued")
    } catch {
      log.complain("the --answer command failed: \(error)")
      question.fail(because: "the --answer command failed: \(error)")
    }
  }

  private func send(_ output: ShellCall.Output, to question: MemberQuestion) async {
    let truncation = AnswerTruncation(isTruncated: output.truncation != nil, allowsFallback: true)
    do {
      try await question.answer(output.bytes, truncation: truncation)
    } catch DirectFailure.timedOut {
      log.complain(
        "a reply of \(output.bytes.count) bytes was not acknowledged: the requester may have received none, or only its beginning"
      )
    } catch {
      // The asker is gone or has stopped waiting, or this agent is leaving.
    }
  }

  /// Returns the environment for a question, the same as for commands of `--on`.
  private func variables(_ question: MemberQuestion, _ node: GossipNode) async -> [String: String] {
    var variables = EventVariables(event: "question")
    let asker: Member? = await node.members.member(question.sender)
    (variables.sender, variables.name) = (question.run.description, asker?.name)
    variables.address = asker?.endpoint.text
    return variables.all
  }
}
