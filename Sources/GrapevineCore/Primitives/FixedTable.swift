// A table with a fixed size.
//
// The core's tables are as large as the configuration allows, but an idle node should not pay for unused entries.
// Zeroed pages from the system become resident only when first written. A Swift array is written whole at its
// creation.

#if canImport(Glibc)
  import Glibc
#elseif canImport(Musl)
  import Musl
#elseif canImport(Darwin)
  import Darwin
#endif

/// A table of the core, for its own modules.
package typealias FixedTable = _FixedTable

/// A fixed number of plain values, initially all zero bits; it has one owner and is freed with it.
///
/// `Element` must be valid when all its bytes are zero. Inlinable and public, because engines in other
/// modules must not pay for a generic type that is not specialised: Swift 6.3 does not specialise one that
/// only has the package's access. The underscore marks it as no part of the library's API.
public struct _FixedTable<Element: BitwiseCopyable>: ~Copyable {
  @usableFromInline let base: UnsafeMutablePointer<Element>
  /// The number of elements.
  public let count: Int

  /// Reserves room for `count` elements; memory becomes resident as it is written.
  @inlinable
  public init(count: Int) {
    base = ZeroedMemory.allocate(bytes: max(1, count) * MemoryLayout<Element>.stride)
      .bindMemory(to: Element.self, capacity: max(1, count))
    self.count = count
  }

  /// Reserves room for `count` elements or more, for a small table that most nodes never write. It has a page
  /// of its own, which is not resident until then.
  package init(rarelyWritten count: Int) {
    let stride = MemoryLayout<Element>.stride
    self.init(count: max(count, (ZeroedMemory.pagesFrom + stride - 1) / stride))
  }

  @inlinable
  deinit {
    ZeroedMemory.free(base, bytes: max(1, count) * MemoryLayout<Element>.stride)
  }

  /// The element at an index, in place.
  @inlinable
  public subscript(index: Int) -> Element {
    @inline(__always) _read {
      precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "table index out of range")
      yield base[index]
    }
    @inline(__always) nonmutating _modify {
      precondition(UInt(bitPattern: index) < UInt(bitPattern: count), "table index out of range")
      yield &base[index]
    }
  }

  /// Sets the elements of `range` to zero.
  @inlinable
  public func clear(_ range: Range<Int>) {
    precondition(range.lowerBound >= 0 && range.upperBound <= count, "table range out of range")
    ZeroedMemory.clear(base + range.lowerBound, bytes: range.count * MemoryLayout<Element>.stride)
  }

  /// Returns a pointer to the elements from `offset` on; the caller stays within `count`.
  @inlinable
  public func pointer(at offset: Int) -> UnsafeMutablePointer<Element> { base + offset }
}

/// Memory that is zero and costs nothing until it is written.
@usableFromInline
package enum ZeroedMemory {
  /// The size from which memory is mapped in pages: 4 KiB, a page of most systems. Smaller sizes use the C
  /// allocator, which clears memory by writing it, so that all of it is resident.
  fileprivate static var pagesFrom: Int { 4 << 10 }

  @usableFromInline
  static func allocate(bytes: Int) -> UnsafeMutableRawPointer {
    guard let memory = tryAllocate(bytes: bytes) else {
      preconditionFailure("no memory for a table of \(bytes) bytes; lower the limits in the configuration")
    }
    return memory
  }

  /// Allocates memory whose size is known only at run time; returns nil when that fails.
  static func tryAllocate(bytes: Int) -> UnsafeMutableRawPointer? {
    guard bytes >= pagesFrom else { return calloc(1, bytes) }
    let mapped = mmap(nil, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
    return mapped == MAP_FAILED ? nil : mapped
  }

  @usableFromInline
  static func clear(_ memory: UnsafeMutableRawPointer, bytes: Int) {
    memset(memory, 0, bytes)
  }

  @usableFromInline
  static func free(_ memory: UnsafeMutableRawPointer, bytes: Int) {
    if bytes >= pagesFrom {
      munmap(memory, bytes)
    } else {
      #if canImport(Glibc)
        Glibc.free(memory)
      #elseif canImport(Musl)
        Musl.free(memory)
      #elseif canImport(Darwin)
        Darwin.free(memory)
      #endif
    }
  }
}
