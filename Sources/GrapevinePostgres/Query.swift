// The parameters and the results of a statement.

import CGrapevinePostgres

/// A statement whose parameters are the columns of a batch, each an array of texts.
struct Query {
  private let text: String
  /// All parameters, one after the other.
  private var bytes: [UInt8] = []
  private var ranges: [Range<Int>] = []

  /// The types `text` and `text[]` in the catalog `pg_type`.
  private static var types: (text: Int, array: Oid) { (25, 1_009) }

  /// - Parameter rows: The fields of each request; nil is NULL.
  init(_ text: String, rows: [[[UInt8]?]] = []) {
    self.text = text
    // The binary form needs no escapes: dimensions, whether there are NULLs, type, length and first index, and then each element after
    // its length (`array_recv` in PostgreSQL's arrayfuncs.c).
    for column in 0..<(rows.first?.count ?? 0) {
      let start: Int = bytes.count
      for number in [1, 1, Self.types.text, rows.count, 1] { append(number) }
      for row in rows {
        append(row[column]?.count ?? -1)
        bytes += row[column] ?? []
      }
      ranges.append(start..<bytes.count)
    }
  }

  private mutating func append(_ number: Int) {
    withUnsafeBytes(of: Int32(clamping: number).bigEndian) { bytes += $0 }
  }

  /// Copies the query into the connection's buffer, and returns whether that has worked.
  func send(on connection: OpaquePointer) -> Bool {
    bytes.withUnsafeBytes { bytes in
      let values: [UnsafePointer<CChar>?] = ranges.map {
        bytes.baseAddress?.advanced(by: $0.lowerBound).assumingMemoryBound(to: CChar.self)
      }
      let (lengths, formats): ([Int32], [Int32]) = (
        ranges.map { Int32(clamping: $0.count) }, ranges.map { _ in 1 }
      )
      return PQsendQueryParams(
        connection, text, Int32(ranges.count), ranges.map { _ in Self.types.array }, values, lengths, formats,
        0) == 1
    }
  }
}

/// The fields of a row, as text.
struct ResultRow {
  private let fields: [[UInt8]?]

  static func all(in result: OpaquePointer) -> [ResultRow] {
    func field(_ row: Int32, _ column: Int32) -> [UInt8]? {
      guard PQgetisnull(result, row, column) == 0 else { return nil }
      return Array(
        UnsafeRawBufferPointer(
          start: PQgetvalue(result, row, column), count: Int(PQgetlength(result, row, column))))
    }
    return (0..<PQntuples(result)).map { row in
      ResultRow(fields: (0..<PQnfields(result)).map { field(row, $0) })
    }
  }

  func bytes(_ column: Int) -> [UInt8]? { column < fields.count ? fields[column] : nil }
  func text(_ column: Int) -> String? { bytes(column).map { String(decoding: $0, as: UTF8.self) } }
  func number(_ column: Int) -> Int64? { text(column).flatMap { Int64($0) } }
}
