// One copy of each message for all readers that have not read it.
//
// A record is  length(4) body.  A page only grows, so any thread may read the records that it was given.

import GrapevineCore
import Synchronization

/// Counts the memory of a backlog.
package final class BacklogMeter: Sendable {
  private let count: Atomic<Int> = Atomic(0)
  private let whole: BacklogMeter?

  /// The bytes of an agent's backlog when its memory has no limit. Chosen here: as Redis allows the input of one client.
  package static var defaultLimit: Int { 1 << 30 }

  package init(partOf whole: BacklogMeter? = nil) { self.whole = whole }

  package var bytes: Int { count.load(ordering: .relaxed) }

  fileprivate var wholeBytes: Int { (whole ?? self).bytes }

  package func add(_ bytes: Int) {
    count.wrappingAdd(bytes, ordering: .relaxed)
    whole?.add(bytes)
  }
}

/// Some records in a row.
package struct SharedRecords: Sendable {
  package let page: SharedBacklog.Page
  fileprivate var range: Range<Int32>
  package fileprivate(set) var count: Int = 1

  package var isEmpty: Bool { count == 0 }
  /// Their size, with that of an attachment.
  package var bytes: Int { range.count + page.attachedBytes }

  /// The body of the first record, which is valid while the page lives.
  private var first: UnsafeRawBufferPointer {
    let start: UnsafeRawPointer = UnsafeRawPointer(page.base) + Int(range.lowerBound)
    return UnsafeRawBufferPointer(start: start + 4, count: Int(start.loadUnaligned(as: Int32.self)))
  }

  package func withFirst<Result>(_ body: (UnsafeRawBufferPointer) -> Result) -> Result {
    withExtendedLifetime(page) { body(first) }
  }

  /// Adds the records that directly follow, and returns whether they do.
  package mutating func join(_ next: SharedRecords) -> Bool {
    guard page === next.page, range.upperBound == next.range.lowerBound else { return false }
    (range, count) = (range.lowerBound..<next.range.upperBound, count + next.count)
    return true
  }

  package mutating func removeFirst() -> SharedRecords {
    let end: Int32 = range.lowerBound + 4 + Int32(first.count)
    defer { (range, count) = (end..<range.upperBound, count - 1) }
    return SharedRecords(page: page, range: range.lowerBound..<end)
  }
}

/// Writes records into pages, each of which lives while a reader refers to it.
package struct SharedBacklog {
  package final class Page: @unchecked Sendable {
    /// The content that its only record stands for, and that is not copied.
    package let attachment: (any AnyObject & Sendable)?
    fileprivate let attachedBytes: Int
    fileprivate let base: UnsafeMutableRawPointer
    fileprivate let capacity: Int
    /// Only the writer uses it.
    @exclusivity(unchecked) fileprivate var used: Int = 0
    private let meter: BacklogMeter
    private var mapping: FixedTable<UInt8>?

    /// Its memory, with this object and the headers of the allocator.
    private var charge: Int { capacity + attachedBytes + 128 }

    package init(
      length: Int, _ meter: BacklogMeter, attaching attachment: (any AnyObject & Sendable)? = nil,
      of bytes: Int = 0
    ) {
      (capacity, self.meter, self.attachment, attachedBytes) = (4 + length, meter, attachment, bytes)
      // The heap keeps freed blocks, so a backlog there would count twice once other memory has replaced it. Chosen here: mapping
      // costs system calls, which short pages and readers that keep up do not pay.
      if length >= 16 << 10, meter.wholeBytes > 1 << 20 {
        let table = FixedTable<UInt8>(count: capacity)
        base = UnsafeMutableRawPointer(table.pointer(at: 0))
        mapping = consume table
      } else {
        base = .allocate(byteCount: capacity, alignment: 8)
      }
      meter.add(charge)
    }

    deinit {
      if mapping == nil { base.deallocate() }
      meter.add(-charge)
    }

    /// Adds a record that fits, whose body `write` fills.
    package func append(length: Int, _ write: (UnsafeMutableRawBufferPointer) -> Void) -> SharedRecords {
      precondition(used + 4 + length <= capacity, "a record exceeds its page")
      defer { used += 4 + length }
      base.storeBytes(of: Int32(length), toByteOffset: used, as: Int32.self)
      write(UnsafeMutableRawBufferPointer(start: base + used + 4, count: length))
      return SharedRecords(page: self, range: Int32(used)..<Int32(used + 4 + length))
    }
  }

  /// The longest page that records share. Chosen here: eight of the longest short messages of Redis.
  package static var pageBytes: Int { 256 << 10 }

  private let sizes: ClosedRange<Int>
  private weak var newest: Page?

  /// - Parameter sizes: The sizes of the pages that records share.
  package init(sizes: ClosedRange<Int>) { self.sizes = sizes }

  /// Adds a record, whose body `write` fills. A long record gets a page of its own.
  package mutating func append(
    length: Int, _ meter: BacklogMeter, _ write: (UnsafeMutableRawBufferPointer) -> Void
  ) -> SharedRecords {
    guard length <= sizes.upperBound / 4 else {
      return Page(length: length, meter).append(length: length, write)
    }
    if let last = newest, last.used + 4 + length <= last.capacity {
      return last.append(length: length, write)
    }
    // One unread record holds its whole page. Chosen here: beyond 2 KiB, a page is an eighth of what the meter counts.
    let size: Int = min(max(sizes.lowerBound, min(meter.bytes, 2 << 10), meter.bytes / 8), sizes.upperBound)
    // A multiple of the record, so that messages of one length leave nothing unused.
    let page = Page(length: max(1, size / (4 + length)) * (4 + length) - 4, meter)
    newest = page
    return page.append(length: length, write)
  }
}
