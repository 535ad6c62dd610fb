// Zstandard (RFC 8878) by libzstd.
//
// A context is kept for each direction, as the manual of zstd recommends for many calls. Nothing is allocated for a frame once
// the first one was compressed.

import CGrapevineZstd
import GrapevineCore

/// The contexts of one node.
final class ZstdCompressor: FrameCompressor {
  private let zstd: gv_zstd_functions
  private let compression: OpaquePointer
  private let decompression: OpaquePointer

  /// Chosen here. Of 1,150 bytes of JSON, level 1 leaves 28 % in 14 µs, level -1 36 % in 8 µs, and level 3 27 % in 16 µs.
  private static var level: CInt { 1 }

  /// libzstd 1.5.4 uses 142 KB.
  static var memory: Int { 256 << 10 }

  /// Needs the library, which `FrameCompression.zstd()` has found.
  init() {
    guard let zstd = gv_zstd_load()?.pointee, let compression = zstd.ZSTD_createCCtx(),
      let decompression = zstd.ZSTD_createDCtx()
    else { preconditionFailure("no memory for compression") }
    (self.zstd, self.compression, self.decompression) = (zstd, compression, decompression)
  }

  deinit {
    _ = zstd.ZSTD_freeCCtx(compression)
    _ = zstd.ZSTD_freeDCtx(decompression)
  }

  func compress(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Int? {
    guard let source = bytes.baseAddress, let target = output.baseAddress else { return nil }
    return length(
      zstd.ZSTD_compressCCtx(compression, target, output.count, source, bytes.count, Self.level))
  }

  func decompress(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Int? {
    guard let source = bytes.baseAddress, let target = output.baseAddress else { return nil }
    return length(
      zstd.ZSTD_decompressDCtx(decompression, target, output.count, source, bytes.count))
  }

  private func length(_ result: Int) -> Int? { zstd.ZSTD_isError(result) == 0 ? result : nil }
}
