// The exit codes of the commands.

/// Exit codes.
package enum ExitCode {
  package static let success: Int32 = 0
  package static let failure: Int32 = 1
  /// Partial success: some messages did not arrive, or some members did not answer.
  package static let broken: Int32 = 2
  /// The requested item does not exist.
  package static let nothing: Int32 = 3
  /// A condition does not hold; nothing was done.
  package static let condition: Int32 = 4
  /// The handler of a request has run, and has failed.
  package static let handlerFailed: Int32 = 5
  /// EX_USAGE of sysexits.h.
  package static let usage: Int32 = 64
  /// 128 and the number of SIGINT, as shells report it.
  package static let interrupted: Int32 = 130
}
