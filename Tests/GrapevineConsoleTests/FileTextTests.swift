// Text from files and pipes.

import Foundation
import Testing

@testable import GrapevineConsole

@Suite("Text files: encodings, line ends and limits")
struct FileTextTests {
  /// Returns the text of a file or a pipe with these bytes, or why it is refused.
  private func read(_ bytes: [UInt8], isPipe: Bool = false) throws -> String {
    let (pipe, file) = (Pipe(), URL.temporaryDirectory.appending(path: UUID().uuidString))
    try Data(bytes).write(to: file)
    defer { try? FileManager.default.removeItem(at: file) }
    try pipe.fileHandleForWriting.write(contentsOf: bytes)
    try pipe.fileHandleForWriting.close()
    defer { withExtendedLifetime(pipe) {} }
    let path: String = isPipe ? "/dev/fd/\(pipe.fileHandleForReading.fileDescriptor)" : file.path
    do throws(FileFailure) {
      return String(decoding: try readText(path, limit: 64), as: UTF8.self)
    } catch {
      return error.reason
    }
  }

  @Test(arguments: [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian], ["\n", "\r\n", "\r"])
  func `a file is the same whatever editor saved it`(encoding: String.Encoding, end: String) throws {
    let bytes: Data = try #require("\u{feff}a\(end)\(end)世界 🍇\(end)".data(using: encoding))
    #expect(try read(Array(bytes)) == "a\n\n世界 🍇\n")
  }

  @Test(
    arguments: [
      ([0x61, 0xfc], "neither UTF-8 nor UTF-16"), ([0xff, 0xfe, 0x61, 0, 0x62], "neither UTF-8 nor UTF-16"),
      ([0x61, 0, 0x62, 0], "a zero byte"), (Array(repeating: 0x61, count: 65), "more than 64 bytes"),
    ] as [([UInt8], String)])
  func `other files are refused with the cause`(bytes: [UInt8], cause: String) throws {
    #expect(try read(bytes).contains(cause))
  }

  @Test func `a pipe is UTF-8, and has the same limit`() throws {
    #expect(try read(Array("\u{feff}# a\rü\r\n".utf8), isPipe: true) == "# a\nü\n")
    #expect(try read([0xff, 0xfe, 0x61, 0], isPipe: true).contains("not UTF-8"))
    #expect(try read(Array(repeating: 0x61, count: 65), isPipe: true).contains("more than 64 bytes"))
  }
}
