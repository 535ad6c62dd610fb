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

/// A failure of the command, in words.
struct AnswerFailure: Error, CustomStringConvertible {
  let description: String
}

/// Answers questions with the output of a command.
struct AnswerProgram: Sendable {
  let command: String
  /// The maximum length of an answer, in bytes; longer output is truncated.
  let limit: Int
  /// The command's timeout. Chosen here: longer than most questions last.
  var patience: Nanoseconds = 30_000_000_000
  /// Finds the member that asks.
  var find: @Sendable (StableID) async -> Member? = { _ in nil }
  /// Called when the command fails or its output is truncated.
  var warn: @Sendable (String) -> Void = { Standard.error("grapevine agent: \($0)\n") }

  /// Bytes of output after which a command is killed. Chosen here: longer things are files.
  private static let outputLimit = 1 << 20

  /// Answers questions until the node leaves.
  ///
  /// - Parameter executor: The loop that sends the answers while the next command runs.
  func answer(_ questions: DirectSequence<MemberQuestion>, on executor: EventLoop) async {
    for await question in questions {
      do {
        let answer = try output(for: question.payload, await variables(question))
        // Detecting a crashed asker needs seconds, and other questions do not wait for that. A lost answer is
        // harmless.
        Task(executorPreference: executor) { try? await question.answer(answer) }
        await Task.yield()
      } catch {
        warn("the --answer command failed: \(error)")
      }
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
  /// - Parameter environment: Variables besides those of this process.
  /// - Throws: When the command cannot be started, exits with a code other than 0, or times out.
  func output(
    for question: [UInt8], _ environment: [String: String] = [:]
  ) throws(AnswerFailure) -> [UInt8] {
    var output: [UInt8] = []
    let run = ShellRun(
      command: command, environment: environment, patience: patience, outputLimit: Self.outputLimit)
    if let fault = run.run(question, take: { output += $0 }).fault { throw AnswerFailure(description: fault) }
    while output.last == UInt8(ascii: "\n") { output.removeLast() }
    if output.count > limit {
      warn(
        "the --answer command printed \(output.count) bytes, and the reply was truncated to \(limit): raise --answer-limit"
      )
    }
    return Array(output.prefix(limit))
  }
}
