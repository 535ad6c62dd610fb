// Errors of SQLite, with advice for people.

import CGrapevineSQLite
import Grapevine

/// Something that is wrong with a file of SQLite.
struct StoreFault: Error {
  /// SQLite's extended result code; for faults that we detect, the code that SQLite would use.
  let code: Int32
  /// The cause.
  let text: String
  /// The kind of error; nil for the kind that follows from the code.
  var reason: TupleStoreError.Reason?

  init(code: Int32, _ text: String, reason: TupleStoreError.Reason? = nil) {
    self.code = code
    self.text = text
    self.reason = reason
  }

  /// The code without its details.
  private var primary: Int32 { code & 0xff }

  /// Whether the file is damaged, so that it is of no use any more.
  var isDamage: Bool { reason == nil && (primary == SQLITE_CORRUPT || primary == SQLITE_NOTADB) }

  /// This fault, for a statement that is valid in every intact store: if SQLite rejects it, tables are
  /// missing.
  var ofTables: StoreFault {
    guard primary == SQLITE_ERROR else { return self }
    return StoreFault(code: SQLITE_CORRUPT, "is damaged: its tables are not those of a store")
  }

  /// Returns the error for users: the cause and the remedy.
  func error(_ path: String, _ kind: String = "store") -> TupleStoreError {
    let (reason, advice) = classified
    return TupleStoreError(reason, "the \(kind) \(path) \(advice.isEmpty ? text : "\(text); \(advice)")")
  }

  private var classified: (TupleStoreError.Reason, String) {
    if let reason { return (reason, "") }
    switch primary {
    case SQLITE_CORRUPT, SQLITE_NOTADB:
      return (.faulty, "restart the node, which sets the file aside and begins a new one")
    case SQLITE_FULL: return (.full, "free disk space")
    case SQLITE_READONLY, SQLITE_PERM, SQLITE_AUTH, SQLITE_CANTOPEN:
      return (.notPermitted, "grant the program write access, or choose another file")
    case SQLITE_BUSY, SQLITE_LOCKED: return (.inUse, "stop the other program that has it open")
    case SQLITE_IOERR: return (.faulty, "free disk space, and check the disk for faults")
    default: return (.other, "name another file")
    }
  }
}
