// A name server of one test.

import Foundation

/// Answers questions at a port of 127.0.0.1 until it is released.
public final class NameServer: Sendable {
  /// A record of an answer.
  public enum Record: Sendable {
    /// An IPv4 address.
    case address(String)
    /// An SRV record (RFC 2782).
    case service(priority: UInt16, weight: UInt16, port: UInt16, host: String)

    /// Its number (RFC 1035 §3.2.2, RFC 2782).
    fileprivate var type: UInt8 {
      switch self {
      case .address: 1
      case .service: 33
      }
    }

    fileprivate var data: [UInt8] {
      switch self {
      case .address(let text): text.split(separator: ".").compactMap { UInt8($0) }
      case .service(let priority, let weight, let port, let host):
        [priority, weight, port].flatMap { [UInt8($0 >> 8), UInt8($0 & 255)] } + NameServer.labels(host)
      }
    }
  }

  /// Its port.
  public let port: UInt16
  private let descriptor: Int32

  /// Starts a server.
  ///
  /// - Parameter answer: The records of a name without its final dot; nil when there is no such name.
  public init(port: UInt16 = 0, _ answer: @escaping @Sendable (_ name: String) -> [Record]?) throws {
    let descriptor = socket(AF_INET, datagramSocket, 0)
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let code = withUnsafeMutablePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(descriptor, $0, length) | getsockname(descriptor, $0, &length)
      }
    }
    guard code == 0 else {
      close(descriptor)
      throw CocoaError(.fileWriteUnknown)
    }
    (self.port, self.descriptor) = (UInt16(bigEndian: address.sin_port), descriptor)
    Thread { Self.serve(descriptor, answer) }.start()
  }

  // The thread gets 0 bytes then, and closes the socket (Linux's udp.c: shutdown wakes readers).
  deinit { shutdown(descriptor, Int32(SHUT_RDWR)) }

  private static func serve(_ descriptor: Int32, _ answer: (String) -> [Record]?) {
    var bytes = [UInt8](repeating: 0, count: 4_096)
    var source = sockaddr_storage()
    while true {
      var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
      withUnsafeMutablePointer(to: &source) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { source in
          let count = recvfrom(descriptor, &bytes, bytes.count, 0, source, &length)
          guard count > 12 else {
            length = 0
            return
          }
          let reply = Self.reply(to: Array(bytes[..<count]), answer)
          _ = sendto(descriptor, reply, reply.count, 0, source, length)
        }
      }
      guard length > 0 else { break }
    }
    close(descriptor)
  }

  /// The answer to a message with one question (RFC 1035 §4.1), without its additional records.
  private static func reply(to asked: [UInt8], _ answer: (String) -> [Record]?) -> [UInt8] {
    var (labels, next): ([String], Int) = ([], 12)
    while next < asked.count, asked[next] > 0 {
      let end = next + 1 + Int(asked[next])
      labels.append(String(decoding: asked[(next + 1)..<min(end, asked.count)], as: UTF8.self))
      next = end
    }
    guard next + 4 < asked.count else { return [] }
    let found = answer(labels.joined(separator: ".").lowercased())
    let records = (found ?? []).filter { $0.type == asked[next + 2] }
    // 3: there is no such name.
    var reply = asked[0..<2] + [0x81, found == nil ? 0x83 : 0x80, 0, 1, 0, UInt8(records.count), 0, 0, 0, 0]
    reply += asked[12...(next + 4)]
    for record in records {
      // The name is that of the question.
      reply += [0xc0, 12, 0, record.type, 0, 1, 0, 0, 0, 9, 0, UInt8(record.data.count)] + record.data
    }
    return Array(reply)
  }

  private static func labels(_ name: String) -> [UInt8] {
    name.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) } + [0]
  }
}
