// Errors of the data directory, with texts that tell people the way out.

import GrapevinePlatform
import GrapevineTransport

/// Why a node cannot keep its members in the directory it was given.
@nonexhaustive
public enum SnapshotError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The directory does not exist and cannot be created; its parent must exist.
  case notCreated(directory: String, error: Int32)
  /// There is something of this name that is not a directory.
  case notADirectory(String)
  /// Another node, perhaps of another program, keeps its members there.
  case inUse(directory: String)
  /// Files cannot be created, written, read or renamed there.
  case unusable(directory: String, call: String, error: Int32)

  /// One sentence with the cause and the way out.
  public var description: String {
    switch self {
    case .notCreated(let directory, let error):
      "the data directory \(directory) cannot be created: \(Self.text(error)); "
        + (error == ENOENT
          ? "create its parent directory first, or choose another directory" : Self.advice(error))
    case .notADirectory(let path):
      "\(path) is not a directory: choose another path for the data directory"
    case .inUse(let directory):
      "the data directory \(directory) is in use by another node: stop that node, or give each node a directory of "
        + "its own"
    case .unusable(let directory, let call, let error):
      "the data directory \(directory) cannot be used: \(call) failed: \(Self.text(error)); \(Self.advice(error))"
    }
  }

  private static func text(_ error: Int32) -> String {
    "\(SystemCalls.text(ofError: error)) (error \(error))"
  }

  private static func advice(_ error: Int32) -> String {
    switch error {
    case EACCES, EPERM, EROFS: "grant the program write access, or choose another directory"
    case ENOSPC, EDQUOT, EFBIG: "free disk space, or choose another directory"
    case EMFILE, ENFILE: "raise the limit on open files"
    default: "choose another directory"
    }
  }
}

/// A file of members or messages that a later version of the program wrote. Nothing was changed.
public struct SnapshotVersionError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The data directory.
  public var directory: String
  /// The version of the file's format.
  public var found: UInt16

  /// One sentence with the cause and the way out.
  public var description: String {
    "the members or messages in the data directory \(directory) were written by a newer version of this program (their format is "
      + "\(found), this program knows \(SnapshotFormat.version)): use that version, or choose another directory; "
      + "nothing was changed"
  }
}
