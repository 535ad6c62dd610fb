// Reads the rows of a damaged file page by page.
//
// SQLite finds rows through the tree of their pages, so one damaged page can hide all below it. Here each
// page is read independently. Section numbers are those of https://sqlite.org/fileformat2.html.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// The pages of a file that no program has open.
final class StorePages {
  private let descriptor: Int32
  private var pageBytes = 0
  /// Bytes of a page that hold content.
  private var usableBytes = 0
  private var pageCount = 0
  /// Pages that are unused. They still have old rows.
  private var free: Set<Int> = []

  /// Opens a file; returns nil when its header or its list of free pages is damaged, or a log has newer
  /// pages.
  init?(_ path: String) {
    descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    var (header, status) = ([UInt8](repeating: 0, count: 100), stat())
    guard descriptor >= 0, fstat(descriptor, &status) == 0, pread(descriptor, &header, 100, 0) == 100,
      header.starts(with: "SQLite format 3\0".utf8)
    else { return nil }
    // §1.3.2: 1 stands for 65,536.
    let size = Self.number(header[16..<18])
    pageBytes = size == 1 ? 65_536 : size
    usableBytes = pageBytes - Int(header[20])
    guard pageBytes >= 512, usableBytes >= 480 else { return nil }
    pageCount = Int(status.st_size) / pageBytes
    guard StoreFiles.isEmpty(path + "-wal") || FileIdentity(following: path + "-wal") == nil,
      noteFree(from: Self.number(header[32..<36]), count: Self.number(header[36..<40]))
    else { return nil }
  }

  deinit { if descriptor >= 0 { close(descriptor) } }

  /// Records the free pages; returns false when their list is damaged (§1.5).
  private func noteFree(from first: Int, count: Int) -> Bool {
    var trunk = first
    while trunk != 0 {
      guard free.insert(trunk).inserted, let page = page(trunk) else { return false }
      let leaves = Self.number(page[4..<8])
      guard leaves <= usableBytes / 4 - 2 else { return false }
      for index in 0..<leaves { free.insert(Self.number(page[(8 + 4 * index)..<(12 + 4 * index)])) }
      trunk = Self.number(page[0..<4])
    }
    return free.count == count
  }

  /// Calls `body` with the columns of each row in a tree of keys. Malformed cells are skipped.
  func forEachRow(_ body: ([StoreColumn]) throws(StoreFault) -> Void) throws(StoreFault) {
    for number in stride(from: 2, through: pageCount, by: 1) where !free.contains(number) {
      // §1.6: 2 is an inner page of such a tree, 10 a leaf.
      guard let page = page(number), page[0] == 2 || page[0] == 10 else { continue }
      let (isLeaf, cells) = (page[0] == 10, Self.number(page[3..<5]))
      let start = isLeaf ? 8 : 12
      guard start + 2 * cells <= usableBytes else { continue }
      for index in 0..<cells {
        let place = Self.number(page[(start + 2 * index)..<(start + 2 * index + 2)])
        // Cells of inner pages begin with a page number.
        guard let record = record(page, at: place + (isLeaf ? 0 : 4)), let row = StoreColumn.row(record[...])
        else { continue }
        try body(row)
      }
    }
  }

  /// Bytes of a record at most: the longest value that a configuration allows, and as much again for the rest.
  private static let recordLimit = 2 << 24

  /// Returns the record at an offset, including its overflow pages (§1.6).
  private func record(_ page: [UInt8], at place: Int) -> [UInt8]? {
    guard place < usableBytes else { return nil }
    var rest = page[place..<usableBytes]
    guard let length = StoreColumn.varint(&rest), length <= Self.recordLimit else { return nil }
    let (most, least) = ((usableBytes - 12) * 64 / 255 - 23, (usableBytes - 12) * 32 / 255 - 23)
    let middle = least + (length - least) % (usableBytes - 4)
    let local = length <= most ? length : middle <= most ? middle : least
    guard rest.count >= local + (local < length ? 4 : 0) else { return nil }
    var record = Array(rest.prefix(local))
    var next = local < length ? Self.number(rest.dropFirst(local).prefix(4)) : 0
    while record.count < length {
      guard let page = self.page(next) else { return nil }
      record += page[4..<usableBytes].prefix(length - record.count)
      next = Self.number(page[0..<4])
    }
    return record
  }

  /// Returns a page by its number, from 1.
  private func page(_ number: Int) -> [UInt8]? {
    guard (1...max(1, pageCount)).contains(number) else { return nil }
    var page = [UInt8](repeating: 0, count: pageBytes)
    return pread(descriptor, &page, pageBytes, off_t((number - 1) * pageBytes)) == pageBytes ? page : nil
  }

  private static func number(_ bytes: some Sequence<UInt8>) -> Int { bytes.reduce(0) { $0 << 8 | Int($1) } }
}

/// A value in a record.
enum StoreColumn: Equatable {
  case null
  case integer(Int64)
  case bytes([UInt8])

  /// Returns the values of a record (§2.1); nil when it is malformed, or has other kinds of values.
  static func row(_ record: ArraySlice<UInt8>) -> [StoreColumn]? {
    var (rest, columns) = (record, [StoreColumn]())
    guard let headBytes = varint(&rest), headBytes <= record.count else { return nil }
    var (head, content) = (rest.prefix(headBytes - (record.count - rest.count)), record.dropFirst(headBytes))
    while !head.isEmpty {
      guard let type = varint(&head), let column = StoreColumn(type, &content) else { return nil }
      columns.append(column)
    }
    return content.isEmpty ? columns : nil
  }

  /// Reads a value of a type from the front of the content.
  private init?(_ type: Int, _ content: inout ArraySlice<UInt8>) {
    let lengths = [0, 1, 2, 3, 4, 6, 8]
    guard type > 6 || type < 0 else {
      guard let bytes = Self.take(lengths[type], &content) else { return nil }
      let isNegative = bytes.first.map { $0 >= 0x80 } ?? false
      self = type == 0 ? .null : .integer(bytes.reduce(isNegative ? -1 : 0) { $0 << 8 | Int64($1) })
      return
    }
    if type == 8 || type == 9 {
      self = .integer(Int64(type - 8))
    } else {
      guard type >= 12, type % 2 == 0, let bytes = Self.take((type - 12) / 2, &content) else { return nil }
      self = .bytes(Array(bytes))
    }
  }

  private static func take(_ count: Int, _ content: inout ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
    guard content.count >= count else { return nil }
    defer { content = content.dropFirst(count) }
    return content.prefix(count)
  }

  /// Reads a number of one to nine bytes (§1.6); returns nil for one that is too large for a length.
  static func varint(_ bytes: inout ArraySlice<UInt8>) -> Int? {
    var number = 0
    for _ in 0..<8 {
      guard let byte = bytes.popFirst() else { return nil }
      number = number << 7 | Int(byte & 0x7f)
      if byte < 0x80 { return number }
    }
    return nil
  }
}
