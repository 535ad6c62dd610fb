// SRV records: the names that stand for them, their order, and the answers of name servers.

import Foundation
import GrapevineCore
import TestSupport
import Testing

@testable import GrapevineTransport

@Suite("Members named by SRV records")
struct ServiceNameTests {
  private func record(_ priority: UInt16, _ weight: UInt16, _ host: String) -> ServiceRecord {
    ServiceRecord(priority: priority, weight: weight, port: 7_946, host: host)
  }

  @Test("a host that is called srv is a host, and a service is written without a port")
  func written() throws {
    #expect(try ServiceName("srv:7946") == nil)
    #expect(try ServiceName("host:7946") == nil)
    #expect(try ServiceName("srv:_grapevine._udp.example.org")?.name == "_grapevine._udp.example.org")
    #expect(throws: AddressError.self) { try ServiceName("srv:_grapevine._udp.example.org:7946") }
    #expect(throws: AddressError.self) { try ServiceName("srv:" + String(repeating: "a", count: 254)) }
  }

  @Test("hosts with a lower priority are tried first, and among equals the weight decides how often")
  func order() {
    var generator = Generator(seed: 1)
    let records = [
      record(2, 9, "late"), record(1, 0, "never"), record(1, 30, "often"), record(1, 10, "seldom"),
    ]
    var first: [String: Int] = [:]
    for _ in 0..<4_000 {
      let ordered = ServiceRecord.ordered(records, using: &generator)
      #expect(ordered.last?.host == "late" && ordered.count == 4)
      first[ordered[0].host, default: 0] += 1
    }
    #expect((2_700...3_200).contains(first["often"] ?? 0), "\(first)")
    #expect((800...1_200).contains(first["seldom"] ?? 0), "\(first)")
    #expect((first["never"] ?? 0) < 200, "\(first)")
  }

  #if canImport(Glibc)
    private func lookUp(_ records: [NameServer.Record]?) throws -> [Endpoint] {
      let server = try NameServer { $0 == "_grapevine._udp.example.org" ? records : nil }
      let name = try #require(try ServiceName("srv:_grapevine._udp.example.org"))
      return try name.lookUp(server: server.port)
    }

    private func service(_ priority: UInt16, _ port: UInt16, _ host: String) -> NameServer.Record {
      .service(priority: priority, weight: 0, port: port, host: host)
    }

    @Test("the hosts and ports of the records are found, in their order")
    func found() throws {
      let endpoints = try lookUp([service(2, 7_002, "127.0.0.2"), service(1, 7_001, "127.0.0.1")])
      #expect(
        endpoints == [Endpoint(ipv4: 0x7f00_0001, port: 7_001), Endpoint(ipv4: 0x7f00_0002, port: 7_002)])
    }

    @Test("of more records than a node has contacts, those with the lowest priority numbers are used")
    func many() throws {
      let others = (1...20).map { service(2, 7_000 + $0, "127.0.0.1") }
      let endpoints = try lookUp(others + [service(1, 7_946, "127.0.0.1")])
      #expect(endpoints.count == 16 && endpoints.first?.port == 7_946)
    }

    @Test("a name that is missing, has no record or denies the service is an error with its cause")
    func missing() {
      for (records, cause) in [
        (nil, "there is no such name"), ([], "no SRV record"), ([service(0, 0, "")], "no such service"),
      ] as [([NameServer.Record]?, String)] {
        let error = #expect(throws: AddressError.self) { try lookUp(records) }
        #expect(error?.description.contains(cause) == true, "\(error?.description ?? "")")
      }
    }
  #endif
}
