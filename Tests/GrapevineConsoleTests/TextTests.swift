// Base64, hexadecimal digits and lengths of time.

import GrapevineCore
import Testing

@testable import GrapevineConsole

@Suite("Text: base64, hexadecimal digits, lengths of time")
struct TextTests {
  @Test(
    "the vectors of RFC 4648, section 10",
    arguments: [
      ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("fooba", "Zm9vYmE="),
      ("foobar", "Zm9vYmFy"),
    ])
  func vectors(text: String, encoded: String) {
    #expect(Base64.encode(Array(text.utf8)) == encoded)
    #expect(Base64.decode(encoded) == Array(text.utf8))
  }

  @Test("any bytes survive a round trip, and the whole alphabet is used")
  func roundTrip() {
    #expect(Base64.encode([0xfb, 0xff, 0xbf]) == "+/+/")
    for count in 0..<300 {
      let bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 167 &+ count) }
      #expect(Base64.decode(Base64.encode(bytes)) == bytes)
      #expect(Hexadecimal.bytes(Hexadecimal.text(bytes)) == bytes)
    }
  }

  @Test(
    "invalid base64 is refused: lengths, characters, and padding in the middle",
    arguments: ["Zg", "Zg=", "Z===", "Zm9v\n", "Zm9*", "Zm-_", "Zg==Zg==", "=Zm9", "Zm 9"])
  func refusals(text: String) {
    #expect(Base64.decode(text) == nil)
  }

  @Test("hexadecimal digits are read in both cases, in pairs")
  func hexadecimal() {
    #expect(Hexadecimal.bytes("00fFA9") == [0, 0xff, 0xa9])
    #expect(Hexadecimal.bytes("") == [])
    for text in ["0", "0g", "0x", " 0", "é0"] { #expect(Hexadecimal.bytes(text) == nil, "\(text)") }
    #expect(Hexadecimal.text([0, 0xff, 0xa9] as [UInt8]) == "00ffa9")
  }

  @Test("lengths of time have a unit or are seconds, and have at least a millisecond")
  func times() {
    let known: [(String, UInt64)] = [
      ("1ms", 1), ("500ms", 500), ("30s", 30_000), ("1.5s", 1_500), ("5min", 300_000), ("12h", 43_200_000),
      ("7d", 604_800_000), ("5m", 300_000), ("30", 30_000), ("0.5", 500), ("1e3", 1_000_000),
    ]
    for (text, time) in known { #expect(TimeText.milliseconds(text) == time, "\(text)") }
    for text in [
      "", "s", "-1", "0", "nan", "inf", "-1s", "0s", "0.4ms", "1 s", "1e3s", "1..5s", "nans", "infd",
      "99999999999d",
    ] {
      #expect(TimeText.milliseconds(text) == nil, "\(text)")
    }
  }

  @Test func `sizes are read as Kubernetes, systemd and Docker write them`() {
    let known = [
      "128Mi": 128 << 20, "128MiB": 128 << 20, "128M": 128_000_000, "128m": 128_000_000, "1G": 1_000_000_000,
      "1.5Gi": 3 << 29, "64Ki": 65_536, "64k": 64_000,
    ]
    for (text, size) in known { #expect(ByteText.size(text) == size, "\(text)") }
    for text in ["", "M", "128Mb", "128i", "128X", "128 Mi", "-1M", "1.5"] {
      #expect(ByteText.size(text) == nil, "\(text)")
    }
  }

  @Test func `rates have a unit or are bytes, with or without the second`() {
    let known: [(String, Int)] = [
      ("500KB/s", 500_000), ("500kB", 500_000), ("1.5MB/s", 1_500_000), ("4MiB/s", 4 << 20),
      ("2GB", 2_000_000_000),
      ("16000", 16_000), ("16000B/s", 16_000), ("0", 0),
    ]
    for (text, rate) in known { #expect(ByteText.rate(text) == rate, "\(text)") }
    for text in [
      "", "/s", "KB", "-1", "5 KB", "5KB/m", "5Kbit", "500kb/s", "9mb", "1e3", "99999999999GB", "nan",
      "..5KB",
    ] {
      #expect(ByteText.rate(text) == nil, "\(text)")
    }
    #expect(
      [16_000, 1_500_000, 999, 1_000_000_000_000].map(ByteText.text) == ["16KB", "1500KB", "999B", "1000GB"])
  }

  @Test("times are shown with the greatest unit that fits, and read back as they were")
  func shownTimes() {
    let known: [(Double, String)] = [
      (0, "0s"), (0.001, "1ms"), (0.5, "500ms"), (1.5, "1500ms"), (15, "15s"), (90, "90s"), (300, "5m"),
      (86_400, "1d"),
      (31.25, "31250ms"),
    ]
    for (seconds, text) in known {
      #expect(TimeText.text(seconds) == text)
      #expect(TimeText.seconds(text) == seconds)
    }
  }

  @Test("help is rewrapped: paragraphs are joined, list items keep their column")
  func paragraphs() {
    let text = """
      One two three
      four.

      Items:
        a      First and
               second
        bb     Third

      Lines:
        one
        two
      """
    #expect(
      Paragraphs.wrapped(text, width: 20) == """
        One two three four.

        Items:
          a      First and second
          bb     Third

        Lines:
          one
          two
        """)
    #expect(Paragraphs.wrapped("One two three four five six.", width: 20) == "One two three four\nfive six.")
  }

  @Test("an older agent's list of requests is not shown")
  func olderAgent() {
    let old = ControlFailure(saidByAgent: "unknown request \"info\"; allowed are members, watch")
    #expect(old.description.contains("older") && !old.description.contains("watch"))
    #expect(ControlFailure(saidByAgent: "no").description == "the agent says: no")
  }
}
