// A shell command as an asynchronous function from input to output.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// Runs a shell command for one request, on a thread of its own.
package struct ShellCall: Sendable {
  /// The output of a command that has succeeded, or that was killed because it printed too much.
  package struct Output: Sendable {
    /// The standard output up to `limit` bytes; without its trailing newlines, unless `keepsNewlines`.
    package let bytes: [UInt8]
    /// Why `bytes` is only the beginning of the output; nil if it is complete.
    package let truncation: String?
  }

  package let command: String
  /// The maximum length of the output, in bytes; at most `highestLimit`.
  package let limit: Int
  /// The time after which the command is killed.
  package let timeout: Nanoseconds
  /// Variables besides those of this process.
  package var environment: [String: String] = [:]
  /// Whether the output keeps its trailing newlines, as binary data must.
  package var keepsNewlines: Bool = false
  /// Receives the last lines of the command's standard error after its end, on the command's thread.
  package var log: @Sendable (String) -> Void = { _ in }
  /// Called once per call, when the command has exited. For a command that cannot be killed, that is after the
  /// call has returned. Count the command as running until then, so that hung processes do not pile up.
  package var didExit: @Sendable () -> Void = {}

  /// The highest value of `limit`. Chosen here: longer things are files.
  package static let highestLimit: Int = 1 << 20
  /// Bytes of output after which a command is killed. It leaves room for trailing newlines.
  private static let killLimit: Int = highestLimit + 1_024
  /// The bytes of standard error that are retained: a few screens.
  private static let errorLimit: Int = 16 << 10
  /// The characters of standard error in the reason of a failure: one line of a log.
  private static let reasonLimit: Int = 200

  package init(command: String, limit: Int = highestLimit, timeout: Nanoseconds) {
    (self.command, self.limit, self.timeout) = (command, limit, timeout)
  }

  /// Runs the command with `input` on its standard input. Cancelling the task kills the command and its children.
  ///
  /// - Throws: The reason, if the command cannot be started, exits with a code other than 0, times out or is
  ///   cancelled. It ends with the last line of the command's standard error: `exit code 3: no such table`.
  package func output(for input: [UInt8]) async throws(ControlFailure) -> Output {
    let killer: CommandKiller = CommandKiller()
    let result: Result<Output, ControlFailure> = await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let error: Int32 = startThread(name: "command", stackBytes: 512 << 10) {
          var survivor: KilledCommand?
          continuation.resume(returning: run(input, killer) { survivor = $0 })
          survivor?.waitForExit()
          didExit()
        }
        guard error != 0 else { return }
        let cause: SystemFailure = SystemFailure(call: "pthread_create", error: error)
        continuation.resume(returning: .failure(ControlFailure("it cannot be started: \(cause)")))
        didExit()
      }
    } onCancel: {
      killer.killAll()
    }
    return try result.get()
  }

  private func run(_ input: [UInt8], _ killer: CommandKiller, didSurvive: (KilledCommand) -> Void)
    -> Result<Output, ControlFailure>
  {
    var (output, errors): ([UInt8], [UInt8]) = ([], [])
    let shell: ShellRun = ShellRun(
      command: command, environment: environment, patience: timeout, outputLimit: Self.killLimit)
    let end: ShellRun.End = shell.run(
      input, killer: killer, take: { output += $0 },
      takeErrors: { errors = Array((errors + $0).suffix(Self.errorLimit)) }, didSurvive: didSurvive)
    let lines: [String] = errors.split(separator: UInt8(ascii: "\n")).map {
      String(decoding: $0, as: UTF8.self)
    }
    lines.forEach(log)
    if output.count > Self.killLimit {
      let excess: String = end.fault ?? "it printed more than \(Self.killLimit) bytes"
      return .success(Output(bytes: Array(output.prefix(limit)), truncation: excess))
    }
    if let fault = end.fault {
      return .failure(ControlFailure(lines.last.map { "\(fault): \($0.prefix(Self.reasonLimit))" } ?? fault))
    }
    while !keepsNewlines, output.last == UInt8(ascii: "\n") { output.removeLast() }
    let truncation: String? = output.count > limit ? "it printed \(output.count) bytes" : nil
    return .success(Output(bytes: Array(output.prefix(limit)), truncation: truncation))
  }
}
