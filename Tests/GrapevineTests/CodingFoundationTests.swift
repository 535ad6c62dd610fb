// Foundation's types, as the profile of `BinaryCoding` lists them.

import Foundation
import Grapevine
import Testing

struct CodingFoundationTests {
  @Test func `a standard timestamp counts from 1970`() throws {
    // RFC 8949, appendix A.
    #expect(
      try BinaryCoding.decode(Date.self, from: [0xc1, 0x1a, 0x51, 0x4b, 0x67, 0xb0]).timeIntervalSince1970
        == 1_363_896_240)
    let fraction: [UInt8] = [0x81, 0xc1, 0xfb, 0x41, 0xd4, 0x52, 0xd9, 0xec, 0x20, 0, 0]
    #expect(
      try BinaryCoding.decode([Date?].self, from: fraction) == [Date(timeIntervalSince1970: 1_363_896_240.5)])
    #expect(try BinaryCoding.decode(Int.self, from: [0xc1, 5]) == 5)
    #expect(throws: CodingFailure.self) { try BinaryCoding.decode(Date.self, from: [0xc0, 0x61, 0x31]) }
  }

  @Test func `a date in days counts from 1970`() throws {
    // RFC 8943 §1.1: 8 December 1980 and 9 October 1940.
    let dates = try BinaryCoding.decode(
      [Date].self, from: [0x82, 0xd8, 100, 0x19, 0x0f, 0x9a, 0xd8, 100, 0x39, 0x29, 0xb3])
    #expect(dates.map(\.timeIntervalSince1970) == [345_081_600, -922_406_400])
  }

  @Test func `Date, Data, UUID and Duration keep their released bytes`() throws {
    #expect(
      try BinaryCoding.encode(Date(timeIntervalSinceReferenceDate: 1)) == [
        0xfb, 0x3f, 0xf0, 0, 0, 0, 0, 0, 0,
      ])
    #expect(try BinaryCoding.encode(Data([1, 2])) == [0x82, 1, 2])
    #expect(try BinaryCoding.encode(UUID()).starts(with: [0x78, 36]))
    #expect(try BinaryCoding.encode(Duration.nanoseconds(1)) == [0x82, 0, 0x1a, 0x3b, 0x9a, 0xca, 0])
  }

  @Test func `Data is read from a byte string too`() throws {
    #expect(
      try BinaryCoding.decode([Data].self, from: [0x82, 0x42, 1, 2, 0x82, 1, 2]) == [
        Data([1, 2]), Data([1, 2]),
      ])
  }
}
