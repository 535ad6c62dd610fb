// Members named by SRV records: `srv:_grapevine._udp.example.org`.
//
// RFC 2782: each record names a host and a port. Hosts with a lower priority are tried first. Those with
// equal priority are ordered at random, in proportion to their weights.

import GrapevineCore

#if os(Linux)
  import CGrapevineLinux
#endif

/// One SRV record.
struct ServiceRecord: Equatable {
  var priority: UInt16
  var weight: UInt16
  var port: UInt16
  var host: String

  /// Resolves the host.
  ///
  /// Its name is a whole domain name (RFC 2782, "Target"). With a search domain appended, it could lead to
  /// another host.
  func endpoints() throws(AddressError) -> [Endpoint] {
    #if os(Linux)
      let options = gv_skip_search_domains()
      defer { gv_restore_search_domains(options) }
    #endif
    return try Endpoint.resolve("\(host):\(port)")
  }

  /// Returns the records in the order in which a client is to try them (RFC 2782, "Usage rules").
  static func ordered(
    _ records: [ServiceRecord], using generator: inout some RandomNumberGenerator
  ) -> [ServiceRecord] {
    var ordered: [ServiceRecord] = []
    // Records of weight 0 are sorted first, so that they are hardly ever selected.
    var left = records.sorted { ($0.priority, $0.weight) < ($1.priority, $1.weight) }
    while let first = left.first {
      let group = left.prefix { $0.priority == first.priority }
      var drawn = Int.random(in: 0...group.reduce(0) { $0 + Int($1.weight) }, using: &generator)
      let index = group.firstIndex { record in
        drawn -= Int(record.weight)
        return drawn <= 0
      }
      ordered.append(left.remove(at: index ?? 0))
    }
    return ordered
  }
}

/// A name that SRV records belong to, written `srv:NAME`.
struct ServiceName {
  private static let prefix = "srv:"

  let text: String
  let name: String

  /// Reads a name; nil when the text is another address, such as that of a host called srv.
  init?(_ text: String) throws(AddressError) {
    guard text.hasPrefix(Self.prefix),
      !text.utf8.dropFirst(Self.prefix.count).allSatisfy({ (0x30...0x39).contains($0) })
    else { return nil }
    self.text = text
    name = String(text.dropFirst(Self.prefix.count))
    // 253 bytes: RFC 1035 §2.3.4 without the length and the root.
    guard name.utf8.count <= 253,
      name.utf8.allSatisfy({
        (0x21...0x7e).contains($0) && $0 != UInt8(ascii: ":") && $0 != UInt8(ascii: "/")
      })
    else {
      throw .unresolved(
        text: text, host: name, reason: "write the name alone, as in srv:_grapevine._udp.example.org")
    }
  }

  /// Returns the endpoints of the hosts in the order of their records, 16 at most. Hosts without an address
  /// are skipped.
  ///
  /// - Parameter server: The port of a name server on 127.0.0.1 to ask instead of the machine's, for tests.
  func lookUp(server: UInt16 = 0) throws(AddressError) -> [Endpoint] {
    // Not the system's generator: ThreadSanitizer crashes on a generic `inout` argument of size zero.
    var generator = Generator(seed: .random(in: 0 ... .max))
    var endpoints: [Endpoint] = []
    var failure: AddressError?
    for record in ServiceRecord.ordered(try records(server: server), using: &generator)
    where endpoints.count < AddressParts.endpointLimit {
      do throws(AddressError) {
        for endpoint in try record.endpoints() where !endpoints.contains(endpoint) {
          endpoints.append(endpoint)
        }
      } catch {
        failure = error
      }
    }
    if endpoints.isEmpty, let failure { throw failure }
    return Array(endpoints.prefix(AddressParts.endpointLimit))
  }

  /// Returns the records of the name.
  func records(server: UInt16 = 0) throws(AddressError) -> [ServiceRecord] {
    #if os(Linux)
      var records: [ServiceRecord] = []
      let fault = withUnsafeMutablePointer(to: &records) { pointer in
        gv_service_records(
          name, server,
          { context, priority, weight, port, host in
            guard let host, let records = context?.assumingMemoryBound(to: [ServiceRecord].self) else {
              return
            }
            records.pointee.append(
              ServiceRecord(priority: priority, weight: weight, port: port, host: String(cString: host)))
          }, pointer)
      }
      guard fault == 0 else {
        throw .unresolved(text: text, host: name, reason: String(cString: gv_service_fault(fault)))
      }
      // A lone "." as host: the service is decidedly not there (RFC 2782, "Target").
      guard records.contains(where: { !$0.host.isEmpty && $0.host != "." }) else {
        throw .unresolved(text: text, host: name, reason: "its SRV record says that there is no such service")
      }
      return records
    #else
      throw .unresolved(
        text: text, host: name,
        reason: "SRV records are looked up on Linux only: name the members as HOST:PORT")
    #endif
  }
}
