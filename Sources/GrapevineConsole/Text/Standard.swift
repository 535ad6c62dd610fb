// Standard output and standard error, without a library's buffer in between.

import GrapevinePlatform
import Synchronization

/// Writing to the standard descriptors, all of it, at once.
package enum Standard {
  /// The state of standard output.
  private struct Output {
    var wasClosed = false
    /// Whether any bytes were written.
    var hasReader = false
    /// Why it could not be written; 0 when it could.
    var error: Int32 = 0
    var isTold = false

    /// Whether output is lost. A reader that closes the pipe after receiving some output is no loss.
    var isLost: Bool { error != 0 && !(error == EPIPE && hasReader) }
  }

  private static let state = Mutex(Output())

  /// Writes bytes; returns false when that cannot be done, as when the reader is gone.
  package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Bool {
    let error = put(bytes, to: descriptor).error
    // For callers that report the reason.
    errno = error
    return error == 0
  }

  /// Writes bytes; returns the error that ended it, or 0, and how many were written.
  static func put(_ bytes: [UInt8], to descriptor: Int32) -> (error: Int32, written: Int) {
    var written = 0
    let error = bytes.withUnsafeBytes { writeAll($0, to: descriptor, &written) }
    if descriptor == 1, !bytes.isEmpty {
      state.withLock {
        $0.hasReader = $0.hasReader || written > 0
        if error != 0 { $0.error = error }
      }
    }
    return (error, written)
  }

  /// Returns the error that ended it; 0 when all was written.
  private static func writeAll(
    _ bytes: UnsafeRawBufferPointer, to descriptor: Int32, _ written: inout Int
  ) -> Int32 {
    while written < bytes.count {
      let count = systemWrite(descriptor, UnsafeRawBufferPointer(rebasing: bytes[written...]))
      if count > 0 {
        written += count
      } else if errno == EAGAIN {
        // Another process that shares the descriptor made it non-blocking.
        var wait = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        poll(&wait, 1, 1_000)
      } else if errno != EINTR {
        return errno
      }
    }
    return 0
  }

  /// Whether a command that is about to do more for its output can stop instead.
  package static var isOutputLost: Bool { state.withLock { $0.isLost } }

  /// Returns `code`, or a failure in place of success when output is lost. The loss is reported once.
  package static func exitCode(_ code: Int32) -> Int32 {
    let (isLost, reason, isTold) = state.withLock { output in
      defer { output.isTold = output.isTold || output.isLost }
      return (output.isLost, output.error, output.isTold)
    }
    guard isLost else { return code }
    if !isTold {
      error("grapevine: standard output cannot be written: \(String(cString: strerror(reason)))\n")
    }
    return code == ExitCode.success ? ExitCode.failure : code
  }

  /// Writes the output of a daemon. Lines are dropped on disk errors.
  ///
  /// - Parameter warn: Called for the first dropped line, and when lines are written again.
  /// - Returns: Nil while output is possible; otherwise the exit code, which is success when the reader has
  ///   closed the pipe.
  package static func tell(
    _ bytes: [UInt8], warn: (String) -> Void = { error("grapevine: \($0)\n") }
  ) -> Int32? {
    let failure = writeLines(bytes, to: 1) { news in
      state.withLock { ($0.isTold, $0.error) = (news.isDropping, news.error) }
      warn("standard output " + news.text)
    }
    guard failure != 0 else { return nil }
    guard failure != EIO || !wasTerminal else {
      // The terminal was closed. Whether the program exits with it is decided by SIGHUP, not here.
      openNull()
      return nil
    }
    let isReaderGone = state.withLock { output in
      defer { if output.error == EPIPE { output.error = 0 } }
      return output.error == EPIPE
    }
    return isReaderGone ? ExitCode.success : exitCode(ExitCode.success)
  }

  /// Opens placeholders for closed standard descriptors, so that no socket receives their numbers. Reading
  /// and writing them still fails.
  ///
  /// Source: `stdopen` of gnulib.
  package static func takeClosedPlaces() {
    for descriptor: Int32 in 0...2 where fcntl(descriptor, F_GETFD) < 0 {
      _ = open("/dev/null", (descriptor == 0 ? O_WRONLY : O_RDONLY) | O_CLOEXEC)
      if descriptor == 1 { state.withLock { $0.wasClosed = true } }
    }
  }

  /// Redirects a closed standard output to /dev/null, so that a daemon can run without it.
  package static func allowClosedOutput() {
    // Evaluated while the terminal still exists.
    _ = wasTerminal
    if state.withLock({ $0.wasClosed }) { openNull() }
  }

  /// Discards all later output.
  private static func openNull() {
    let null = open("/dev/null", O_WRONLY | O_CLOEXEC)
    dup2(null, 1)
    close(null)
    state.withLock { $0.error = 0 }
  }

  /// Writes text to standard output; returns the exit code that fits.
  @discardableResult
  package static func output(_ text: String) -> Int32 {
    write(Array(text.utf8), to: 1) ? ExitCode.success : ExitCode.failure
  }

  /// Writes text to standard error.
  package static func error(_ text: String) {
    _ = writeLines(Array(text.utf8), to: 2) { news in
      if !news.isDropping { _ = put(Array("grapevine: standard error \(news.text)\n".utf8), to: 2) }
    }
  }

  /// Writes a fatal error to standard error. The journal receives it with priority 3 of syslog(3), and
  /// removes that prefix (sd-daemon(3)).
  package static func fault(_ text: String) { error((hasJournal ? "<3>" : "") + text) }

  /// Whether standard error is connected to the journal: JOURNAL_STREAM has its device and its inode
  /// (systemd.exec(5)).
  package static var hasJournal: Bool {
    var status = stat()
    return fstat(2, &status) == 0
      && ControlPlace.variable("JOURNAL_STREAM") == "\(status.st_dev):\(status.st_ino)"
  }

  /// Whether standard output was a terminal at first.
  private static let wasTerminal = isatty(1) == 1

  /// Whether standard output is read by people.
  package static var isOutputTerminal: Bool { wasTerminal }

  /// Whether standard error is a terminal, so that progress can be shown in place.
  package static var hasTerminal: Bool { isatty(2) == 1 }

  /// Whether standard input is a terminal, where a person types.
  package static var readsTerminal: Bool { isatty(0) == 1 }
}

private func systemWrite(_ descriptor: Int32, _ bytes: UnsafeRawBufferPointer) -> Int {
  write(descriptor, bytes.baseAddress, bytes.count)
}
