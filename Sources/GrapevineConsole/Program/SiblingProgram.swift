// Commands that are programs of their own, beside this one, so that other commands do not load their libraries.

import GrapevinePlatform

/// A command in a program of its own, which was built or installed into the same directory.
package struct SiblingProgram: Sendable {
  /// The command, such as `bench`.
  private let command: String
  /// The program's file.
  private var name: String { "grapevine-" + command }
  /// Advice for a missing program.
  private let remedy: String

  package init(command: String, remedy: String) {
    self.command = command
    self.remedy = remedy
  }

  /// Returns the program's path, for callers that start it as a child.
  ///
  /// - Throws: `ControlFailure` with a remedy when the program is missing.
  package func path() throws(ControlFailure) -> String {
    guard let own = Executable.path, let slash = own.lastIndex(of: "/") else {
      throw ControlFailure("the directory of this program cannot be found")
    }
    let program = own[..<slash] + "/" + name
    guard access(String(program), X_OK) == 0 else { throw ControlFailure("\(program) is missing; \(remedy)") }
    return String(program)
  }

  /// Executes the program in place of this one. If that fails, prints why and returns an exit code.
  package func run(_ arguments: [String]) -> Int32 {
    guard let own = Executable.path, let slash = own.lastIndex(of: "/") else {
      Standard.error(
        "grapevine \(command): the directory of this program cannot be found; run \(name) itself\n")
      return ExitCode.failure
    }
    let program = own[..<slash] + "/" + name
    var list: [UnsafeMutablePointer<CChar>?] = ([String(program)] + arguments).map {
      RawText.withCString($0) { strdup($0) }
    }
    list.append(nil)
    // `execv` returns only on failure.
    for number in Signals.ofWriting { signal(number, SIG_DFL) }
    execv(String(program), list)
    let reason = errno
    for case let text? in list { free(text) }
    let isMissing = reason == ENOENT
    Standard.error(
      isMissing
        ? "grapevine \(command): \(program) is missing; \(remedy)\n"
        : "grapevine \(command): \(program) cannot be run: \(String(cString: strerror(reason)))\n")
    return ExitCode.failure
  }
}
