// The agent's requests for backups of tuples.
//
// The agent itself reads and writes the files. A thread of its own waits for the disk, so neither the node nor other
// clients do. It works in pieces, and on one file at a time, so its memory depends neither on the tuples nor on the clients.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineStore
import GrapevineTransport
import Synchronization

/// Lets backups and restores run one after the other.
final class BackupTurns: Sendable {
  /// The memory of the tuples that one of them handles at once. Chosen here: enough that waiting for the disk costs little.
  static let pieceBytes: Int = 512 << 10

  private let isTaken: Atomic<Bool> = Atomic(false)

  /// Runs `body` once no other does.
  func take<Value>(_ body: () async throws -> Value) async throws -> Value {
    while isTaken.exchange(true, ordering: .acquiring) { try await Task.sleep(for: .milliseconds(20)) }
    defer { isTaken.store(false, ordering: .releasing) }
    return try await body()
  }
}

/// Does something that waits for a disk, on a thread of its own, unless the client has disconnected.
func onDisk<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
  try Task.checkCancellation()
  return try await blocking("grapevine-backup") { Result(catching: body) }.get()
}

extension ControlRequest {
  static func tupleBackup(_ node: GossipNode, _ turns: BackupTurns, sparing own: OwnFiles) -> ControlRequest {
    let usage = "tuple-backup FILE [replace]"
    return ControlRequest(name: "tuple-backup", usage: usage) { words, answer in
      let (path, replaces) = try file(words, option: "replace", usage)
      try await onDisk { try own.refuse(path) }
      try await awaitWholeMap(node, for: "write a backup")
      try await reporting(answer) {
        let count: Int = try await turns.take {
          try await back(up: node, to: try await onDisk { try BackupWriter(path, replaces: replaces) })
        }
        try await end(answer) { object in
          object.field("count", count)
          object.field("file", path)
        }
      }
    }
  }

  /// The most pieces of changes that a backup writes. Chosen here: twice a full map.
  private static let catchingUpLimit: Int = 256

  /// Writes all records, and then those that have changed meanwhile, until the file has the map of one moment.
  ///
  /// - Returns: The number of tuples.
  private static func back(up node: GossipNode, to writer: BackupWriter) async throws -> Int {
    let pieces: TuplePieces = TuplePieces(of: node, .everything, .records)
    var rounds: Int = 0
    while rounds <= catchingUpLimit {
      // With memory to spare, all changes are read at once, however fast they arrive.
      let bytes: Int = max(BackupTurns.pieceBytes, rounds > 0 ? node.freeMemory / 4 : 0)
      node.reserveMemory(bytes)
      let piece: TuplePieces.Piece = await pieces.next(bytes: bytes)
      guard !piece.isOverrun else { break }
      if rounds > 0 || piece.steps.contains(.upToDate) { rounds += 1 }
      try await onDisk { try writer.add(piece.steps) }
      if let rest = piece.rest { return try await onDisk { try writer.finish(with: rest) } }
    }
    throw ControlFailure(
      "the tuples change faster than the backup is written: try again, name a faster disk, or give the agent more --memory"
    )
  }

  static func tupleRestore(_ node: GossipNode, _ turns: BackupTurns, valueLimit: Int) -> ControlRequest {
    let usage = "tuple-restore FILE [dry-run]"
    return ControlRequest(name: "tuple-restore", usage: usage) { words, answer in
      let (path, isTrial) = try file(words, option: "dry-run", usage)
      try await awaitWholeMap(node, for: "restore a backup")
      try await reporting(answer) {
        let (restore, findings, damage) = try await turns.take {
          let reader: BackupReader = try await onDisk { try BackupReader(path) }
          let restore: TupleRestore = try await TupleRestore(reader, over: node, valueLimit: valueLimit)
          let (findings, damage) = (reader.findings, reader.damage)
          if !isTrial { try await restore.write(reader) }
          return (restore, findings, damage)
        }
        try await answer.list(findings.damagedKeys) { key, writer in
          writer.object { TupleReport.damaged(key, &$0) }
        }
        try await end(answer) { object in
          object.fields(of: restore)
          object.field("damaged", findings.damaged)
          if let damage { object.field("damage", damage.reason) }
        }
      }
    }
  }

  static func tupleImport(_ node: GossipNode, _ turns: BackupTurns, valueLimit: Int) -> ControlRequest {
    let usage = "tuple-import FILE [dry-run]"
    return ControlRequest(name: "tuple-import", usage: usage) { words, answer in
      let (path, isTrial) = try file(words, option: "dry-run", usage)
      try await awaitWholeMap(node, for: "import tuples")
      let version = TupleVersion(
        clock: TupleClock(milliseconds: WallClock.milliseconds()), writer: node.identity)
      try await reporting(answer) {
        let restore: TupleRestore = try await turns.take {
          let reader: ExportReader = try await onDisk {
            try ExportReader(path, valueLimit: valueLimit, version: version)
          }
          let restore: TupleRestore = try await TupleRestore(reader, over: node, valueLimit: valueLimit)
          guard !isTrial else { return restore }
          var done: Int = 0
          try await restore.write(reader) { count in
            done += count
            try await answer.post { writer in
              writer.event("progress") { object in
                object.field("written", done)
                object.field("count", restore.written)
              }
            }
          }
          return restore
        }
        try await end(answer) { $0.fields(of: restore) }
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
}

extension BackupWriter {
  /// Writes the steps of a walk. A key that was forgotten may have a later record.
  fileprivate func add(_ steps: [TupleWalk.Step]) throws(TupleStoreError) {
    var (records, forgotten): ([StoredTuple], Set<[UInt8]>) = ([], [])
    for step in steps {
      switch step {
      case .changed(.forgotten, let record): forgotten.insert(record.tuple.key)
      case .present(let record), .changed(_, let record):
        forgotten.remove(record.tuple.key)
        records.append(record)
      case .upToDate: break
      }
    }
    if !records.isEmpty || !forgotten.isEmpty { try add(records, forgetting: Array(forgotten)) }
  }
}
