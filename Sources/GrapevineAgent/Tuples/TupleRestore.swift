// Writing the tuples of a backup, or of an export, to the map.
//
// They are written as new versions, so they win over the present ones. Tuples that equal the backup are left alone,
// so a second attempt after an error continues where the first one stopped.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineStore
import GrapevineTransport

/// A file of tuples that a restore reads several times, on one thread at a time.
protocol RestoreSource: Sendable {
  /// The file's name in error messages, and the name of the operation.
  var terms: (file: String, operation: String) { get }
  /// Returns the next records, until they take `bytes` of memory; none at the end.
  func next(bytes: Int) throws -> [StoredTuple]
  /// Begins again with the first record.
  func rewind()
}

extension BackupReader: RestoreSource {
  var terms: (file: String, operation: String) { ("the backup", "the restore") }
}

/// Writes the tuples of a backup over those of a cluster.
struct TupleRestore {
  private let node: GossipNode
  /// Tuples to write.
  private(set) var written: Int = 0
  /// Tuples that the cluster has as the backup has them.
  private(set) var unchanged = 0
  /// Tuples that have expired, or that ended with the agent that wrote them.
  private(set) var leftOut = 0
  /// What all of them add to the map, and those alone that add something.
  private var growth: (net: TupleGrowth, gross: TupleGrowth) = (TupleGrowth(), TupleGrowth())

  /// Compares a backup with the node's tuples.
  ///
  /// - Throws: `ControlFailure` when the node has no room for it.
  init(_ reader: some RestoreSource, over node: GossipNode, valueLimit: Int) async throws {
    self.node = node
    while let piece = try await next(of: reader) {
      written += piece.missing.count
      unchanged += piece.unchanged
      leftOut += piece.leftOut
      for (tuple, more) in piece.missing {
        guard tuple.value.count <= valueLimit else {
          throw ControlFailure(
            "\(reader.terms.file) has \(tuple.value.count) bytes at \(quoted(tuple.key)), and a value has at most \(valueLimit), so nothing was "
              + "written: raise --value-limit of all agents",
            reason: TupleReport.reason(of: .valueTooLong(limit: valueLimit)))
        }
        growth.net += more
        if more.bytes > 0 { growth.gross += more }
      }
    }
    guard await !node.tuples.hasRoom(for: growth.net) else { return }
    throw ControlFailure(
      "\(reader.terms.file) would add \(counted(growth.net.keys, "key")) and \(max(0, growth.net.bytes)) bytes, for which the map has no room, so "
        + "nothing was written: remove tuples, or raise --memory, --tuple-bytes or --tuple-limit of all agents",
      reason: "full")
  }

  /// Some tuples of a backup, compared with the map.
  private struct Piece {
    var missing: [(tuple: Tuple, growth: TupleGrowth)]
    var unchanged: Int
    var leftOut: Int
  }

  /// Returns the next piece; nil at the end.
  private func next(of reader: some RestoreSource) async throws -> Piece? {
    let records: [StoredTuple] = try await onDisk { try reader.next(bytes: BackupTurns.pieceBytes) }
    guard !records.isEmpty else { return nil }
    let now: UInt64 = WallClock.milliseconds()
    let tuples: [Tuple] = records.filter { !$0.isTombstone }.map(\.tuple)
    let lasting: [Tuple] = tuples.filter { !$0.isEphemeral && $0.expiresAt ?? .max > now }
    let growths: [TupleGrowth?] = await node.tuples.growth(by: lasting, unless: Self.isSame)
    let missing = zip(lasting, growths).compactMap { tuple, growth in growth.map { (tuple, $0) } }
    return Piece(
      missing: missing, unchanged: lasting.count - missing.count, leftOut: tuples.count - lasting.count)
  }

  /// Whether a tuple has the value of the backup for as long or longer.
  static func isSame(_ present: Tuple, _ tuple: Tuple) -> Bool {
    guard present.value == tuple.value, !present.isEphemeral else { return false }
    guard let (has, had) = present.expiresAt.flatMap({ has in tuple.expiresAt.map { (has, $0) } }) else {
      return present.expiresAt == tuple.expiresAt
    }
    // A restored tuple ends when it did, to within the time needed to write it.
    return has + 1_000 >= had
  }

  /// Writes the missing tuples; returns when all are on the node's disk. Where room is short, those that make some go first.
  ///
  /// - Parameter progress: Called after each piece with the number of tuples that it wrote.
  func write(_ reader: some RestoreSource, progress: (Int) async throws -> Void = { _ in }) async throws {
    guard written > 0 else { return }
    let stop: String = "\(reader.terms.operation) has stopped, and continues when it is run again: "
    do {
      if await !node.tuples.hasRoom(for: growth.gross) { try await write(reader, progress) { $0.bytes <= 0 } }
      try await write(reader, progress) { _ in true }
    } catch let error as TupleError {
      throw ControlFailure(stop + TupleReport.text(of: error), reason: TupleReport.reason(of: error))
    } catch let error as TupleStoreError {
      throw TupleStoreError(error.reason, stop + error.description)
    }
  }

  private func write(
    _ reader: some RestoreSource, _ progress: (Int) async throws -> Void, where isDue: (TupleGrowth) -> Bool
  ) async throws {
    reader.rewind()
    while let piece = try await next(of: reader) {
      let tuples: [Tuple] = piece.missing.filter { isDue($0.growth) }.map(\.tuple)
      try await Self.publish(tuples, at: node)
      try await progress(tuples.count)
    }
  }

  /// Writes tuples without leaving the node's thread between them.
  private static func publish(_ tuples: [Tuple], at node: isolated GossipNode) async throws {
    for (index, tuple) in tuples.enumerated() {
      let now = WallClock.milliseconds()
      let rest = tuple.expiresAt.map { Duration.milliseconds(Int64(clamping: max($0, now + 1) - now)) }
      // Batches reach the disk in order, so the last tuple stands for all.
      try await node.tuples.publish(
        TupleKey(tuple.key), tuple.value, lifetime: rest.map { .expires(after: $0) } ?? .permanent,
        acknowledged: index == tuples.count - 1 ? .stored : .taken)
    }
  }
}

extension JSONWriter {
  mutating func fields(of restore: TupleRestore) {
    field("written", restore.written)
    field("unchanged", restore.unchanged)
    field("leftOut", restore.leftOut)
  }
}
