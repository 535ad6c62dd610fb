import GrapevineCompression
import TestSupport
import Testing

@testable import GrapevineCore

/// Lines as programs log them.
func logLines(_ bytes: Int) -> [UInt8] {
  var generator = Generator(seed: 1)
  var text = ""
  while text.utf8.count < bytes {
    let (user, time) = (generator.below(10_000), generator.below(1_000))
    text +=
      #"{"level":"info","user":\#(user),"path":"/orders/\#(generator.below(100))","milliseconds":\#(time)}"#
      + "\n"
  }
  return Array(text.utf8.prefix(bytes))
}

@Suite("Zstandard")
struct ZstdTests {
  private let compressor: any FrameCompressor
  private let room = UnsafeMutableRawBufferPointer.allocate(
    byteCount: LinkCompression.contentLimit, alignment: 8)

  init() throws { compressor = try FrameCompression.zstd().compressor.init() }

  private func compressed(_ bytes: [UInt8], room length: Int = 2_048) -> [UInt8]? {
    bytes.withUnsafeBytes { bytes in
      compressor.compress(bytes, into: UnsafeMutableRawBufferPointer(rebasing: room[..<length])).map {
        Array(room[..<$0])
      }
    }
  }

  private func restored(_ bytes: [UInt8]) -> [UInt8]? {
    bytes.withUnsafeBytes { bytes in compressor.decompress(bytes, into: room).map { Array(room[..<$0]) } }
  }

  @Test func `text takes half of its bytes, and random bytes have no room`() throws {
    defer { room.deallocate() }
    let text = logLines(1_150)
    let short = try #require(compressed(text))
    #expect(short.count < text.count / 2 && restored(short) == text)
    var generator = Generator(seed: 2)
    let noise = (0..<1_150).map { _ in UInt8(truncatingIfNeeded: generator.next() >> 24) }
    #expect(compressed(noise, room: 1_006) == nil)
    #expect(compressed(text) == short)
  }

  @Test func `broken input restores to nothing or to no more than a datagram`() throws {
    defer { room.deallocate() }
    let short = try #require(compressed(logLines(1_150)))
    var generator = Generator(seed: 3)
    for _ in 0..<20_000 {
      var bytes = short
      if generator.chance(0.5) { bytes.removeLast(generator.below(bytes.count)) }
      for _ in 0..<1 + generator.below(4) where !bytes.isEmpty {
        bytes[generator.below(bytes.count)] ^= 1 << UInt8(generator.below(8))
      }
      #expect((restored(bytes)?.count ?? 0) <= LinkCompression.contentLimit)
    }
    #expect(restored(short) == logLines(1_150))
    let long = try #require(compressed(Array(repeating: 7, count: 100_000)))
    #expect(long.count < 100 && restored(long) == nil)
  }

  @Test func `the example of the wire's page holds what it says`() throws {
    defer { room.deallocate() }
    let text = try #require(Repository.vectors("vectors compression")["compressed"])
    let digits = Array(text)
    let frame = stride(from: 0, to: digits.count - 1, by: 2).compactMap {
      UInt8(String(digits[$0...$0 + 1]), radix: 16)
    }
    let keys = Links.linkKeys(
      nonce: 0x0102_0304_0506_0708, cookie: 0x1112_1314_1516_1718, initiator: 0x1111_1111_1111_1111,
      responder: 0x2222_2222_2222_2222)
    let isIntact = Frame.isIntact(frame.rawSpan, key: keys.fromInitiator)
    #expect(isIntact)
    #expect(frame[Frame.linkHeader] == MessageKind.compressed)
    #expect(
      restored(Array(frame[(Frame.linkHeader + 1)...])) == [0x80, 1, 100] + Array(repeating: 0x61, count: 100)
    )
  }
}
