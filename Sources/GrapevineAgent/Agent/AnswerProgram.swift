// A shell command that answers questions for an agent.
//
// Commands run one at a time, on a separate thread that may block. Later questions are queued, and dropped at
// their deadline. The next command does not wait until an answer is acknowledged.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// Answers questions with the output of a command.
struct AnswerProgram: Sendable {
  let command: String
  /// The maximum length of an answer, in bytes; longer output is truncated.
  let limit: Int
  /// The command's timeout. Chosen here: longer than most questions last.
  var patience: Nanoseconds = 30_000_000_000
  /// Finds the member that asks.
  var find: @Sendable (StableID) async -> Member? = { _ in nil }
  /// Whether the asker still waits for an answer.
  var isOpen: @Sendable (MemberQuestion) async -> Bool = { _ in true }
  /// Called when the command fails or its output is truncated.
  var warn: @Sendable (String) -> Void = { Standard.error("grapevine agent: \($0)\n") }

  /// The highest value of `limit`. Chosen here: longer things are files.
  static let outputLimit = 1 << 20
  /// Bytes of output after which a command is killed. It leaves room for trailing newlines, which are no part
  /// of the answer.
  private static let killLimit: Int = outputLimit + 1_024

  /// Answers questions until the node leaves.
  ///
  /// - Parameter executor: The loop that sends the answers while the next command runs.
  func answer(_ questions: DirectSequence<MemberQuestion>, on executor: EventLoop) async {
    for await question in questions {
      guard await isOpen(question) else { continue }
      var survivor: KilledCommand?
      do {
        let (answer, isTruncated): ([UInt8], Bool) = try output(
          for: question.payload, await variables(question)
        ) { survivor = $0 }
        // Detecting a crashed asker needs seconds, and other questions do not wait for that.
        Task(executorPreference: executor) { await send(answer, isTruncated: isTruncated, to: question) }
        await Task.yield()
      } catch {
        warn("the --answer command failed: \(error)")
      }
      survivor?.waitForExit()
    }
  }

  private func send(_ answer: [UInt8], isTruncated: Bool, to question: MemberQuestion) async {
    let truncation = AnswerTruncation(isTruncated: isTruncated, allowsFallback: true)
    do {
      try await question.answer(answer, truncation: truncation)
    } catch DirectFailure.timedOut {
      warn(
        "a reply of \(answer.count) bytes was not acknowledged: the requester may have received none, or only its beginning"
      )
    } catch {
      // The asker is gone or has stopped waiting, or this agent is leaving.
    }
  }

  /// Returns the environment for a question, the same as for commands of `--on`.
  private func variables(_ question: MemberQuestion) async -> [String: String] {
    var variables = EventVariables(event: "question")
    let asker = await find(question.sender)
    (variables.sender, variables.name) = (question.run.description, asker?.name)
    variables.address = asker?.endpoint.text
    return variables.all
  }

  /// Runs the command with the question on its standard input. Returns its output without trailing newlines.
  ///
  /// - Parameters:
  ///   - environment: Variables besides those of this process.
  ///   - didSurvive: Receives the command if it cannot be killed.
  /// - Throws: When the command cannot be started, exits with a code other than 0, or times out.
  func output(
    for question: [UInt8], _ environment: [String: String] = [:],
    didSurvive: (KilledCommand) -> Void = { _ in }
  ) throws(ControlFailure) -> (bytes: [UInt8], isTruncated: Bool) {
    var output: [UInt8] = []
    let run = ShellRun(
      command: command, environment: environment, patience: patience, outputLimit: Self.killLimit)
    var fault: String? = run.run(question, take: { output += $0 }, didSurvive: didSurvive).fault
    if output.count <= Self.killLimit {
      if let fault { throw ControlFailure(fault) }
      while output.last == UInt8(ascii: "\n") { output.removeLast() }
      if output.count > Self.outputLimit { fault = "it printed more than \(Self.outputLimit) bytes" }
    }
    if let fault {
      warn("the reply of the --answer command was truncated to \(limit) bytes: \(fault)")
      return (Array(output.prefix(limit)), true)
    }
    if output.count > limit {
      warn(
        "the --answer command printed \(output.count) bytes, and the reply was truncated to \(limit): raise --answer-limit"
      )
    }
    return (Array(output.prefix(limit)), output.count > limit)
  }
}
