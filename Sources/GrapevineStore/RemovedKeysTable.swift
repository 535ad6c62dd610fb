// The table `removed`, which has the pages of removed keys.
//
// It is created with its first row. Programs of earlier releases leave it alone, and its rows stay true meanwhile.

import GrapevineCore

/// The removed keys of one open file.
struct RemovedKeysTable {
  let connection: Connection

  /// Writes pages, within a transaction.
  func put(_ pages: [RemovedKeysPage]) throws(StoreFault) {
    guard !pages.isEmpty else { return }
    try connection.run(
      "CREATE TABLE IF NOT EXISTS removed(page INTEGER PRIMARY KEY, words BLOB NOT NULL, sum INTEGER NOT NULL)"
    )
    let insert = try connection.prepare("INSERT OR REPLACE INTO removed(page, words, sum) VALUES(?1, ?2, ?3)")
    for page in pages {
      let bytes = page.words.flatMap { withUnsafeBytes(of: $0.bigEndian, Array.init) }
      try bytes.withUnsafeBufferPointer { buffer throws(StoreFault) in
        try insert.bind(Int64(page.number), at: 1)
        try insert.bind(buffer, at: 2)
        try insert.bind(Self.checksum(of: bytes, page: Int64(page.number)), at: 3)
        try insert.run()
      }
    }
  }

  /// Returns the intact pages, as far as they can be read. Neighbours have the others.
  func read() -> [RemovedKeysPage] {
    guard let rows = try? connection.prepare("SELECT page, words, sum FROM removed") else { return [] }
    var pages: [RemovedKeysPage] = []
    while (try? rows.next()) == true {
      let bytes = rows.bytes(1)
      guard rows.number(2) == Self.checksum(of: bytes, page: rows.number(0)) else { continue }
      let words = (0..<bytes.count / 8).map {
        bytes[8 * $0..<8 * $0 + 8].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
      }
      pages.append(RemovedKeysPage(number: Int(clamping: rows.number(0)), words: words))
    }
    return pages
  }

  private static func checksum(of bytes: [UInt8], page: Int64) -> Int64 {
    var sum = RowChecksum()
    sum.add(UInt64(bitPattern: page))
    sum.add(bytes)
    return sum.value
  }
}
