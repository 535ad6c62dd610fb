// The compression that a program brings along: the core links no library for it.

/// Compression of large messages and of tuples between members that both have it; see `GrapevineCompression`.
///
/// Other messages, and links to members without it, stay as they are.
public struct FrameCompression: Sendable, Equatable {
  /// The type of the compressor that each node makes for itself.
  package let compressor: any FrameCompressor.Type

  /// Creates the compression of a format, which must be that of the wire: Zstandard (RFC 8878).
  package init(_ compressor: any FrameCompressor.Type) { self.compressor = compressor }

  /// Whether two compressions are the same.
  public static func == (left: FrameCompression, right: FrameCompression) -> Bool {
    left.compressor == right.compressor
  }
}

/// Compresses and decompresses the messages of one node. Each call stands for itself, since datagrams may get lost.
package protocol FrameCompressor: AnyObject, SendableMetatype {
  /// Bytes that one compressor uses at most.
  static var memory: Int { get }

  init()

  /// Compresses bytes.
  ///
  /// - Returns: The length of the result; nil when `output` has no room for it.
  func compress(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Int?

  /// Restores bytes. Any bytes are an input.
  ///
  /// - Returns: The length of the result; nil when `output` has no room for it, or the input is broken.
  func decompress(_ bytes: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer) -> Int?
}
