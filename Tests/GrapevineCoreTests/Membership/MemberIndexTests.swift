// The indexes of a large table of members, compared with scans.

import Testing

@testable import GrapevineCore

@Suite("Members: indexes of large tables")
struct MemberIndexTests {
  /// Returns a table after random joins, restarts, failures and removals.
  private func table(steps: Int, seed: UInt64) -> MemberTable {
    var table = MemberTable(700)
    var generator = Generator(seed: seed)
    for step in 1...steps {
      let place = 1 + generator.below(table.placesUsed - 1)
      var entry = MemberTable.entry(step)
      (entry.id, entry.run) = (generator.next(), generator.next())
      switch place < table.placesUsed && !table[place].isFree ? generator.below(6) : 5 {
      case 0: table.remove(place)
      case 1: table.update(place) { $0.run = entry.run }
      case 2: table.update(place) { $0.status = MemberStatus.failed.rawValue }
      default: _ = table.place(entry)
      }
    }
    return table
  }

  @Test("a member is found by its run while it lives", arguments: [40, 200, 4_000])
  func runs(steps: Int) {
    let table = table(steps: steps, seed: 1)
    for place in 1..<table.placesUsed where !table[place].isFree {
      let (living, any) = (table.place(ofRun: table[place].run), table.place(ofAnyRun: table[place].run))
      let expected = table[place].isLiving ? place : nil
      #expect(living == expected && any == place)
    }
    let unknown = table.place(ofAnyRun: 7)
    #expect(unknown == nil)
  }

  @Test(
    "parts of any size have the members and the hash that a scan finds", arguments: [40, 200, 4_000],
    [0, 2, 5, 9])
  func parts(steps: Int, bits: Int) {
    let table = table(steps: steps, seed: 2)
    for number in 0..<1 << bits {
      let part = MemberPart(bits: UInt8(bits), number: number)
      let scanned = (0..<table.placesUsed).filter { part.contains(table[$0]) }
      var found: [Int] = []
      while let place = table.place(in: part, after: found.last) { found.append(place) }
      let (hash, expected) = (table.hash(of: part), scanned.reduce(0) { $0 ^ MemberPart.hash(of: table[$1]) })
      #expect(found.sorted() == scanned && hash == expected)
    }
  }
}
