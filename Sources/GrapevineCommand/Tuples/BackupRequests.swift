// The agent's requests for backups of tuples.
//
// The agent itself reads and writes the files. A thread of its own waits for the disk, so neither the node nor other
// clients do.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineStore
import GrapevineTransport

extension ControlRequest {
  static func tupleBackup(_ node: GossipNode) -> ControlRequest {
    let usage = "tuple-backup FILE [replace]"
    return ControlRequest(name: "tuple-backup", usage: usage) { words, answer in
      let (path, replaces) = try file(words, option: "replace", usage)
      try await awaitWholeMap(node, for: "write a backup")
      try await reporting(answer, node) {
        let records = await node.tuples.records()
        try await onDisk { () throws(TupleStoreError) in
          try TupleBackup.write(records, to: path, replaces: replaces)
        }
        try await end(answer) { object in
          object.field("count", records.tuples.count { !$0.isTombstone })
          object.field("file", path)
        }
      }
    }
  }

  static func tupleRestore(_ node: GossipNode) -> ControlRequest {
    let usage = "tuple-restore FILE [dry-run]"
    return ControlRequest(name: "tuple-restore", usage: usage) { words, answer in
      let (path, isTrial) = try file(words, option: "dry-run", usage)
      try await reporting(answer, node) {
        let records = try await onDisk { () throws(TupleStoreError) in try TupleBackup.read(path) }
        let restore = await TupleRestore(records, over: node)
        if !isTrial { try await restore.write() }
        try await answer.list(records.findings.damagedKeys) { key, writer in
          writer.object { TupleReport.damaged(key, &$0) }
        }
        try await end(answer) { object in
          object.field("written", restore.written)
          object.field("unchanged", restore.unchanged)
          object.field("leftOut", restore.leftOut)
          object.field("damaged", records.findings.damaged)
          if let damage = records.damage { object.field("damage", damage.reason) }
        }
      }
    }
  }

  private static func file(
    _ words: [String], option: String, _ usage: String
  ) throws(ControlFailure) -> (path: String, isOn: Bool) {
    guard let path = words.first, words.count == 1 || words == [path, option] else {
      throw ControlFailure("found \(quoted(words.joined(separator: " "))); usage: \(usage)")
    }
    guard path.hasPrefix("/") else {
      throw ControlFailure("FILE is \(quoted(path)); it must begin with /, since the agent may run elsewhere")
    }
    return (path, words.count == 2)
  }

  /// Does something that waits for a disk, on a thread of its own.
  private static func onDisk<Value: Sendable>(
    _ body: @escaping @Sendable () throws(TupleStoreError) -> Value
  ) async throws -> Value {
    let outcome: Result<Value, TupleStoreError> = await withUnsafeContinuation { continuation in
      let error = startThread(name: "grapevine-backup", stackBytes: 512 << 10) {
        continuation.resume(returning: Result(catching: body))
      }
      guard error != 0 else { return }
      let reason = "no thread for the backup: \(SystemCalls.text(ofError: error))"
      continuation.resume(returning: .failure(TupleStoreError(.other, reason)))
    }
    return try outcome.get()
  }
}
