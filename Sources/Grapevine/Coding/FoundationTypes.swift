// Foundation's types that CBOR has forms of its own for. This module does not load Foundation, so they are found by name.

/// Recognises and creates `Data` and `Date`, if the program has them.
package enum FoundationTypes {
  private static let dataType: ObjectIdentifier? = find("4DataV")
  private static let dateType: ObjectIdentifier? = find("4DateV")

  /// The seconds from 1970 to 2001, from which `Date` counts (`Date.timeIntervalBetween1970AndReferenceDate`).
  static var referenceDate: Double { 978_307_200 }

  /// The first module is that of Linux, the second that of Darwin.
  private static func find(_ name: String) -> ObjectIdentifier? {
    (_typeByName("20FoundationEssentials" + name) ?? _typeByName("10Foundation" + name)).map(
      ObjectIdentifier.init)
  }

  static func isData<T>(_: T.Type) -> Bool { dataType == ObjectIdentifier(T.self) }
  static func isDate<T>(_: T.Type) -> Bool { dateType == ObjectIdentifier(T.self) }

  /// Returns the content of `[UInt8]`, without copying it, or of `Data`; nil for other types.
  package static func bytes<T>(of value: T) -> [UInt8]? {
    if T.self == [UInt8].self { return unsafeBitCast(value, to: [UInt8].self) }
    guard dataType == ObjectIdentifier(T.self), let data = value as? any Sequence<UInt8> else { return nil }
    return data.withContiguousStorageIfAvailable { Array($0) } ?? Array(data)
  }

  /// Returns `Data` with the given content; nil when `T` is another type.
  package static func data<T>(_: T.Type, from bytes: UnsafeRawBufferPointer) -> T? {
    guard dataType == ObjectIdentifier(T.self),
      let type = T.self as? any RangeReplaceableCollection<UInt8>.Type
    else { return nil }
    return make(type, bytes.assumingMemoryBound(to: UInt8.self)) as? T
  }

  private static func make<Bytes: RangeReplaceableCollection<UInt8>>(
    _: Bytes.Type, _ bytes: UnsafeBufferPointer<UInt8>
  ) -> Any { Bytes(bytes) }
}
