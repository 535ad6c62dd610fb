// The compression that members announce to each other.

import CGrapevineZstd
import GrapevineCore

extension FrameCompression {
  /// Returns Zstandard compression, which uses the system's libzstd.
  ///
  /// - Throws: `CompressionError` when the library is missing.
  public static func zstd() throws(CompressionError) -> FrameCompression {
    guard gv_zstd_load() != nil else { throw CompressionError() }
    return FrameCompression(ZstdCompressor.self)
  }
}

/// The library that compresses is missing.
public struct CompressionError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The missing file, and the package that has it.
  public var description: String {
    "compression needs \(String(cString: gv_zstd_library)), which is not here: \(String(cString: gv_zstd_remedy))"
  }
}
