// Tags and lines as people type and save them.

import Testing

@testable import GrapevineAgent
@testable import GrapevineControl

struct TypedTextTests {
  @Test(arguments: [("role = web", "role", "web"), ("role =", "role", ""), ("role= web", "role", " web")])
  func `spaces around the sign of a tag are no part of it`(text: String, key: String, value: String) throws {
    #expect(try Tags.parse([text]) == [key: value])
  }

  @Test(
    arguments: [
      ([0xff, 0xfe, 97, 0], "bytes that are not UTF-8"),
      ([97, 13], "a carriage return"), ([97], nil),
    ] as [([UInt8], String?)])
  func `a first line from Windows is recognised`(line: [UInt8], found: String?) {
    #expect(AgentInput.mark(of: line)?.found == found)
  }
}
