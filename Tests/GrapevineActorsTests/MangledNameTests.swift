// Names from other members, before they reach Swift's runtime.

import Foundation
import Testing

@testable import GrapevineActors

struct Outer<First> {
  struct Inner<Second> {}
}

extension String {
  struct StringInExtension {}
}

struct MangledNameTests {
  @Test func `the types of programs are found by their names`() throws {
    let types: [Any.Type] = [
      Int.self, UInt8.self, [String: [Date?]].self, [Int: Int].self, Set<UUID>.self, Duration.self,
      Range<Double>.self,
      Outer<Picture>.Inner<[Picture: Outer<Shortage>]>?.self, String.StringInExtension.self, URL.self,
      DecodingError.self,
      Result<Picture, Shortage>.self, TaskPriority.self, Größe.self, [String: [[[Outer<Picture?>]?]]?].self,
    ]
    for type in types {
      let name = try #require(_mangledTypeName(type))
      #expect(TypeNames().type(named: name) == type, "\(name)")
    }
  }

  @Test func `names that crash or stall the runtime are refused`() throws {
    let doubling =
      String(repeating: "SDy", count: 20) + "SiSiG" + "ABCDEFGHIJKLMNOPQRS".map { "A\($0)G" }.joined()
    for name in [
      "$3_", doubling, "s11InlineArrayVySiSiG", "S200iS200i", "x", "Si_Sit", "AA", "SiA99999999999999999999A",
      "0a0", "9a",
    ] {
      #expect(MangledName(name).map(TypeGrammar.accepts) != true, "\(name)")
    }
  }

  @Test(arguments: [("", "Sg"), ("Sqy", "G"), ("s6ResultOy", "s5NeverOG")])
  func `levels that double the work of the runtime are refused beyond a dozen`(open: String, close: String) {
    func accepts(levels: Int) -> Bool {
      let nested = String(repeating: open, count: levels) + "Si" + String(repeating: close, count: levels)
      return MangledName("Say" + nested + "G").map(TypeGrammar.accepts) == true
    }
    #expect(accepts(levels: 7))
    #expect(!accepts(levels: 12) && !accepts(levels: 100))
  }

  @Test func `a function has the name that the compiler gives it on the other system`() {
    let start = "$s3App4ShopC3put_7shopKey9orderData1e1o2_i"
    let darwin =
      start + "10Foundation12DateIntervalVAJ0G0V_AJ4UUIDVSDySSAA0bG0VGAA0B10EssentialsVAA0L5OrderVSi_SittF"
    let linux =
      start + "20FoundationEssentials12DateIntervalVAJ0G0V_AJ4UUIDVSDySSAA0bG0VGAA0bI0VAA0I5OrderVSi_SittF"
    #expect(
      MangledName(darwin)?.forOtherFoundation == linux && MangledName(linux)?.forOtherFoundation == darwin)
    for name in ["Say10Foundation4DateVG", "Say20FoundationEssentials4DateVG"] {
      #expect(TypeNames().type(named: name) == [Date].self)
    }
  }
}

struct Größe {}
extension Picture: Hashable { func hash(into hasher: inout Hasher) { hasher.combine(name) } }
