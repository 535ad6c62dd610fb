// What tests write in the same way on all systems.

import Foundation

#if canImport(Glibc)
  /// The kinds of sockets as numbers: glibc declares them as an enumeration.
  public let (streamSocket, datagramSocket) = (Int32(SOCK_STREAM.rawValue), Int32(SOCK_DGRAM.rawValue))
#else
  /// The kinds of sockets.
  public let (streamSocket, datagramSocket) = (SOCK_STREAM, SOCK_DGRAM)
#endif

extension [UInt8] {
  /// The bytes, as `span.bytes` has them from macOS 26 on.
  public var rawSpan: RawSpan {
    @_lifetime(borrow self) get {
      let bytes = withUnsafeBytes { $0 }
      return _overrideLifetime(RawSpan(_unsafeBytes: bytes), borrowing: self)
    }
  }
}
