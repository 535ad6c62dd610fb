// `Data` and arrays of numbers, in one loop each. The bytes are those that their `Codable` conformances write.
//
// A loop reads only the forms that this encoder writes. For anything else the conformance runs, which also names a fault.

/// A number that is one item without a tag.
private protocol ListedNumber {
  func write(to output: CBOROutput)
  init?(item: CBORHead)
}

extension ListedNumber where Self: FixedWidthInteger {
  fileprivate func write(to output: CBOROutput) { output.append(self) }

  fileprivate init?(item: CBORHead) {
    guard item.major == .unsigned || item.major == .negative && Self.isSigned,
      let value = Self(exactly: item.argument)
    else { return nil }
    self = item.major == .unsigned ? value : ~value
  }
}

extension Int: ListedNumber {}
extension Int8: ListedNumber {}
extension Int16: ListedNumber {}
extension Int32: ListedNumber {}
extension Int64: ListedNumber {}
extension UInt: ListedNumber {}
extension UInt16: ListedNumber {}
extension UInt32: ListedNumber {}
extension UInt64: ListedNumber {}

extension Float: ListedNumber {
  fileprivate func write(to output: CBOROutput) { output.append(self) }

  fileprivate init?(item: CBORHead) {
    guard item.major == .simple, item.info == 26 else { return nil }
    self.init(bitPattern: UInt32(truncatingIfNeeded: item.argument))
  }
}

extension Double: ListedNumber {
  fileprivate func write(to output: CBOROutput) { output.append(self) }

  fileprivate init?(item: CBORHead) {
    guard item.major == .simple, item.info == 27 else { return nil }
    self.init(bitPattern: item.argument)
  }
}

/// The loops for one type of array, compiled for its element. The pointers are to a value of that type, and to an optional one.
private struct ListLoops: Sendable {
  let type: Any.Type
  let write: @Sendable (UnsafeRawPointer, CBOROutput) -> Void
  let read: @Sendable (CBORHead, CBORView, UnsafeMutableRawPointer) -> Void

  private static let all: [ListLoops] = [
    Self(Int.self), Self(Float.self), Self(Double.self), Self(Int8.self), Self(Int16.self), Self(Int32.self),
    Self(Int64.self), Self(UInt.self), Self(UInt16.self), Self(UInt32.self), Self(UInt64.self),
  ]

  /// A cast to a protocol would cost more than a small value does.
  @inline(__always)
  static func find<T>(_: T.Type) -> ListLoops? {
    guard MemoryLayout<T>.size == MemoryLayout<[Int]>.size else { return nil }
    return all.indices.first { all[$0].type == T.self }.map { all[$0] }
  }

  @inline(__always)
  private init<Number: ListedNumber & SendableMetatype>(_: Number.Type) {
    type = [Number].self
    write = { list, output in
      let numbers: [Number] = list.assumingMemoryBound(to: [Number].self).pointee
      output.append(.array, UInt64(numbers.count))
      for number in numbers { number.write(to: output) }
    }
    read = { array, view, result in
      var (numbers, offset): ([Number], Int) = ([], array.next)
      for _ in 0..<array.count {
        guard let item = view.head(at: offset), let number = Number(item: item) else { return }
        numbers.append(number)
        offset = item.next
      }
      result.assumingMemoryBound(to: [Number]?.self).pointee = numbers
    }
  }
}

extension CBOROutput {
  /// Writes a value of one of these types; returns whether it is of one.
  func write<T>(list value: T) -> Bool {
    guard top.depth + 1 < BinaryCoding.depthMax else { return false }
    if let loops = ListLoops.find(T.self) {
      withUnsafePointer(to: value) { loops.write($0, self) }
      return true
    }
    guard let data = FoundationTypes.bytes(of: value) else { return false }
    append(.array, UInt64(data.count))
    bytes += [UInt8](unsafeUninitializedCapacity: 2 * data.count) { room, count in
      var end: Int = 0
      // From 24 on, the initial byte 24 precedes the number (RFC 8949 §3).
      for byte in data {
        room[end] = 24
        end &+= byte < 24 ? 1 : 2
        room[end &- 1] = byte
      }
      count = end
    }
    return true
  }
}

extension CBORView {
  /// Reads an array as one of these types; nil for other types and forms.
  func list<T>(_ type: T.Type, _ array: CBORHead) -> T? {
    if let loops = ListLoops.find(type) {
      var result: T?
      withUnsafeMutablePointer(to: &result) { loops.read(array, self, $0) }
      return result
    }
    guard FoundationTypes.isData(type), leadingBytes(of: array).count == array.count else { return nil }
    let content = [UInt8](unsafeUninitializedCapacity: array.count) { room, count in
      var offset: Int = array.next
      for index in 0..<array.count {
        offset &+= bytes[offset] == 24 ? 2 : 1
        room[index] = bytes[offset &- 1]
      }
      count = array.count
    }
    return content.withUnsafeBytes { FoundationTypes.data(type, from: $0) }
  }

  /// Returns how many whole integers from 0 to 255 begin an array, and the offset after them.
  @inline(__always)
  func leadingBytes(of array: CBORHead) -> (count: Int, end: Int) {
    var (count, offset): (Int, Int) = (0, array.next)
    while count < array.count, offset < bytes.count, bytes[offset] <= 24 {
      offset &+= bytes[offset] == 24 ? 2 : 1
      count &+= 1
    }
    return offset > bytes.count ? (count - 1, offset - 2) : (count, offset)
  }
}
