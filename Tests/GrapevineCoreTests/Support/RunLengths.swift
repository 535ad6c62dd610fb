// A compression that anybody can follow: pairs of a count and a byte.

import TestBasics
import Synchronization

@testable import GrapevineCore

/// Compresses runs of equal bytes.
class RunLengths: FrameCompressor {
  static var memory: Int { 0 }

  required init() {}

  func compress(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Int? {
    var (index, length) = (0, 0)
    while index < bytes.count {
      let run = bytes[index...].prefix(255).prefix { $0 == bytes[index] }.count
      guard length + 2 <= output.count else { return nil }
      (output[length], output[length + 1]) = (UInt8(run), bytes[index])
      (index, length) = (index + run, length + 2)
    }
    return length
  }

  func decompress(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Int? {
    guard bytes.count % 2 == 0 else { return nil }
    var length = 0
    for index in stride(from: 0, to: bytes.count, by: 2) {
      let run = Int(bytes[index])
      guard length + run <= output.count else { return nil }
      for place in length..<length + run { output[place] = bytes[index + 1] }
      length += run
    }
    return length
  }
}

extension Configuration {
  /// The same with compression.
  func compressing(with compressor: any FrameCompressor.Type = RunLengths.self) -> Configuration {
    var configuration = self
    configuration.compression = FrameCompression(compressor)
    return configuration
  }
}

extension World {
  /// Bytes in runs of 50.
  static func runs(_ count: Int) -> [UInt8] { [UInt8](count: count) { UInt8(truncatingIfNeeded: $0 / 50) } }
}

extension Packet {
  /// Whether all of it is compressed.
  var isCompressed: Bool {
    bytes.first == Frame.link && bytes.count > Frame.linkHeader
      && bytes[Frame.linkHeader] == MessageKind.compressed
  }
}
