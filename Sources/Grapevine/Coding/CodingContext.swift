// Options of `BinaryCoding` for the arguments and results of distributed actors.

/// The `userInfo` of a coder, and whether `Data` is a byte string. Messages and tuples are coded without a context.
package final class CodingContext: Sendable {
  private let key: CodingUserInfoKey
  private let value: any Sendable

  var userInfo: [CodingUserInfoKey: Any] { [key: value] }

  /// Foundation's `Data`, if the program has it. It is found by its mangled name, since this module does not load
  /// Foundation. The first module is that of Linux, the second that of Darwin.
  private static let dataType =
    (_typeByName("20FoundationEssentials4DataV") ?? _typeByName("10Foundation4DataV")).map(
      ObjectIdentifier.init)

  /// Creates a context with one entry of `userInfo`.
  package init(key: CodingUserInfoKey, value: any Sendable) { (self.key, self.value) = (key, value) }

  private func isData<T>(_: T.Type) -> Bool { Self.dataType == ObjectIdentifier(T.self) }

  /// Returns the content of `[UInt8]`, without copying it, or of `Data`; nil for other types.
  package func bytes<T>(of value: T) -> [UInt8]? {
    if T.self == [UInt8].self { return unsafeBitCast(value, to: [UInt8].self) }
    guard isData(T.self), let data = value as? any Sequence<UInt8> else { return nil }
    return data.withContiguousStorageIfAvailable { Array($0) } ?? Array(data)
  }

  /// Returns `Data` with the given content; nil when `T` is another type.
  package func data<T>(_: T.Type, from bytes: @autoclosure () -> UnsafeRawBufferPointer?) -> T? {
    guard isData(T.self), let type = T.self as? any RangeReplaceableCollection<UInt8>.Type,
      let bytes = bytes()
    else { return nil }
    return Self.make(type, bytes.assumingMemoryBound(to: UInt8.self)) as? T
  }

  private static func make<Bytes: RangeReplaceableCollection<UInt8>>(
    _: Bytes.Type, _ bytes: UnsafeBufferPointer<UInt8>
  ) -> Any { Bytes(bytes) }
}
