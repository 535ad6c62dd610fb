import GrapevineCore
import Testing

@testable import GrapevineSimulator

@Suite("Sites: a table of delays is read, or refused with its line")
struct SiteDelayTests {
  private func read(_ text: String) throws -> SiteDelays {
    try SiteDelays(csv: Array(text.utf8), file: "d.csv")
  }

  @Test("a bare matrix: rows are the sources of datagrams")
  func bare() throws {
    let sites = try read("0.5,10\n20.25,0.5\n")
    #expect(sites.names == ["1", "2"])
    #expect(sites.delay(from: 0, to: 1) == 10_000_000)
    #expect(sites.delay(from: 1, to: 0) == 20_250_000)
    #expect(sites.delay(from: 2, to: 4) == 500_000)
  }

  @Test(
    "names above, in front, or both; comments, blanks and carriage returns do not count",
    arguments: [
      "eu,us\n1,40\n41,2", "eu,1,40\nus,41,2\n", ",eu,us\neu,1,40\nus,41,2",
      "# delays\r\n\r\n region , eu ,us\r\n eu, 1,40 # there\r\n us,41,2\r\n",
    ])
  func names(text: String) throws {
    let sites = try read(text)
    #expect(sites.names == ["eu", "us"])
    #expect(sites.delay(from: 0, to: 1) == 40_000_000 && sites.delay(from: 1, to: 1) == 2_000_000)
  }

  @Test(
    "a table that a spreadsheet saved yields the same delays",
    arguments: [
      "eu;us\n1,5;40\n41;2\n", "eu;us\r\n1.5;40\r\n41;2\r\n", "eu\tus\n1,5\t40\n41\t2",
      "\teu\tus\neu\t1.5\t40\nus\t41\t2",
      "\"eu\",\"us\"\n\"1.5\",\"40\"\n\"41\",\"2\"", "sep=;\neu;us\n1,5;40\n41;2",
      "eu,us,\n1.5,40,\n41,2,\n,,\n",
      "Delays in ms,\n,\neu,us\n1.5,40\n41,2", "eu,us\n1.5E+00,4.0E+01\n4.1e1,2",
    ])
  func spreadsheets(text: String) throws {
    let sites = try read(text)
    #expect(sites.names == ["eu", "us"])
    #expect(sites.delay(from: 0, to: 0) == 1_500_000 && sites.delay(from: 0, to: 1) == 40_000_000)
    #expect(sites.delay(from: 1, to: 0) == 41_000_000 && sites.delay(from: 1, to: 1) == 2_000_000)
  }

  @Test(arguments: ["Source,North,South\nNorth,,5\nSouth,7,\n", ",5\n7,", "North\tSouth\n\t5\n7\t\n"])
  func `an empty diagonal means no delay within a site`(text: String) throws {
    let sites: SiteDelays = try read(text)
    #expect(sites.delay(from: 0, to: 0) == 0 && sites.delay(from: 1, to: 1) == 0)
    #expect(sites.delay(from: 0, to: 1) == 5_000_000 && sites.delay(from: 1, to: 0) == 7_000_000)
  }

  @Test("a point or comma before three digits counts as decimal only where the table shows it")
  func thousands() throws {
    #expect(try read("0;1.500\n1.25;0").delay(from: 0, to: 1) == 1_500_000)
    #expect(try read("0\t0,500\n1,500\t0").delay(from: 1, to: 0) == 1_500_000)
    #expect(try read("0,1.500\n2.500,0").delay(from: 0, to: 1) == 1_500_000)
  }

  @Test("an explicit list of sites is repeated; one without a usable entry means every site in turn")
  func assignment() throws {
    var sites = try read("1,2,3\n4,5,6\n7,8,9")
    #expect((0..<4).map(sites.site) == [0, 1, 2, 0])
    sites.assignment = [2, 2, 0]
    #expect((0..<4).map(sites.site) == [2, 2, 0, 2])
    #expect(sites.delay(from: 0, to: 2) == 7_000_000)
    sites.assignment = [-1, 99]
    #expect((0..<4).map(sites.site) == [0, 1, 2, 0])
  }

  @Test(
    "a parse error names file, line, what was found and what is allowed",
    arguments: [
      ("", "d.csv:1: found no delays; allowed is a line of milliseconds for each site"),
      ("a,b\n", "d.csv:1: found no delays; allowed is a line of milliseconds for each site"),
      ("1,2\n3\n", "d.csv:2: found 1 delays; allowed are 2"),
      ("1,2\n3,4\n5,6", "d.csv:3: found 3 lines of 2 delays; allowed are as many lines as delays"),
      ("1,2\n3,-4", "d.csv:2: found \"-4\"; allowed are milliseconds from 0 to 60000"),
      ("1,2\n3,60000.1", "d.csv:2: found \"60000.1\"; allowed are milliseconds from 0 to 60000"),
      (
        "1,99999999999999999999999999999\n3,4",
        "d.csv:1: found \"99999999999999999999999999999\"; allowed are milliseconds from 0 to 60000"
      ),
      ("1,\n3,4", "d.csv:1: found \"\"; allowed are milliseconds from 0 to 60000"),
      ("eu\n1,2\n3,4", "d.csv:1: found 1 names; allowed are 2, one for each delay of a line"),
      (
        "eu,us\nus,1,2\neu,3,4",
        "d.csv:1: found a header that differs from the names of the lines; allowed are the same names"
      ),
      ("eu,eu\n1,2\n3,4", "d.csv:1: found a name twice or an empty one; allowed are 2 different names"),
      (
        "0;1.500\n2.500;0",
        "d.csv:1: found \"1.500\", which may also mean 1500; allowed are \"1500\" and \"1.5000\""
      ),
      (
        "0;1.500\n0,5;0",
        "d.csv:1: found \"1.500\"; allowed are milliseconds from 0 to 60000, with \",\" before decimals"
      ),
      (
        "0,\"1,5\"\n2,0",
        "d.csv:1: found \"1,5\"; allowed are milliseconds from 0 to 60000, with \".\" before decimals"
      ),
      ("eu,us\nn/a,2\n3,4", "d.csv:2: found \"n/a\"; allowed are milliseconds from 0 to 60000"),
      ("eu,us\nms,s\n1,2\n3,4", "d.csv:2: found a second line of names; allowed is one, above the delays"),
      ("eu,1,2\n3,4", "d.csv:2: found \"3\"; allowed is the name of a site, as in the lines before"),
    ])
  func refusals(text: String, message: String) {
    var found = ""
    do { _ = try read(text) } catch { found = "\(error)" }
    #expect(found == message)
  }

  @Test("bytes that are no text, and too many of them, are refused")
  func binary() {
    #expect(throws: ScenarioError.self) { try SiteDelays(csv: [0x31, 0x0a, 0xff], file: "f") }
    #expect(throws: ScenarioError.self) { try SiteDelays(csv: [0], file: "f") }
    let long = [UInt8](repeating: UInt8(ascii: "\n"), count: TextLines.bytesLimit + 1)
    #expect(throws: ScenarioError.self) { try SiteDelays(csv: long, file: "f") }
  }

  @Test("random changes of a table never trap", arguments: 1...4 as ClosedRange<UInt64>)
  func mutations(seed: UInt64) {
    var generator = Generator(seed: seed)
    let table = Array(",eu,us\neu,1,40.5 # there\nus,41,2\n".utf8)
    for _ in 0..<2_000 {
      var bytes = table
      for _ in 0...generator.below(4) {
        let byte = UInt8(truncatingIfNeeded: generator.next())
        switch generator.below(3) {
        case 0: bytes.insert(byte, at: generator.below(bytes.count + 1))
        case 1 where !bytes.isEmpty: bytes.remove(at: generator.below(bytes.count))
        default: if !bytes.isEmpty { bytes[generator.below(bytes.count)] = byte }
        }
      }
      do {
        let sites = try SiteDelays(csv: bytes, file: "f")
        #expect(sites.delay(from: 7, to: 8) <= 60_000_000_000)
      } catch {
        #expect((1...8).contains(error.line))
      }
    }
  }
}
