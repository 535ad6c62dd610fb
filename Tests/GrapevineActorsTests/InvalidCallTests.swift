import Foundation
import TestSupport
import Testing

@testable import Grapevine
@testable import GrapevineActors

@Suite("Calls that a callee cannot run", .timeLimit(.minutes(5)))
struct InvalidCallTests {
  private static let service = "$s20GrapevineActorsTests7ServiceC"
  private static let add = service + "3addyySiYaKFTE"
  private static let echo = service + "4echoyxxYaKSeRzSERzlFTE"

  /// Returns a CALL with one argument.
  private func call(_ actor: Service, _ target: String, types: [String] = [], _ value: [UInt8]? = [1])
    -> MessageWriter
  {
    var message = MessageWriter(.call)
    message.write(actor.id.number)
    message.write(target)
    message.write(UInt8(types.count))
    for type in types { message.write(type) }
    if let value { message.bytes += [0, 0, 0, UInt8(value.count)] + value }
    return message
  }

  private func outcome(_ message: MessageWriter, _ pair: Pair) async -> RemoteCallError.Reason? {
    await failure {
      try await pair.caller.exchange(message, with: pair.callee.node.identity, timeout: .seconds(240))
    }?
    .reason
  }

  @Test("an unknown function, type or argument is an error for the caller, and the actor keeps working")
  func unknown() async throws {
    let pair = try await Pair()
    try await pair.withService { service, log throws in
      for target in [
        "", "main", "$s", "\u{1}abcd", Self.service + "6hiddenyyF", Self.service + "6hiddenyyYaKFTE",
      ] {
        #expect(await outcome(call(service, target), pair) == .unknownTarget, "\(target)")
      }
      for types in [["4None4NoneV"], ["\u{1}abcd"], ["yt"], [String(repeating: "Sg", count: 300)], []] {
        #expect(await outcome(call(service, Self.echo, types: types), pair) == .unknownType, "\(types)")
      }
      for value in [nil, [], [0x61, 0x61], [0xff]] as [[UInt8]?] {
        #expect(await outcome(call(service, Self.add, value), pair) == .badArguments)
      }
      #expect(await outcome(call(service, Self.add), pair) == nil)
      #expect(await outcome(call(service, Self.echo, types: ["Si"]), pair) == nil)
      #expect(try await service.sum == 1 && log.entries.isEmpty)
    }
  }

  @Test func `a message that its sender has given up is dropped if it is a call, and not if it is a reply`() {
    let router = CallRouter(run: MemberID(1), core: .init()) {}
    router.receive(MessageWriter(.returned).packet(router.limits), from: MemberID(2), isExpired: true)
    #expect(router.totals.messagesDropped == 0)
    router.receive(MessageWriter(.call).packet(router.limits), from: MemberID(2), isExpired: true)
    #expect(router.totals.messagesDropped == 1 && router.incoming.isEmpty && router.peers.isEmpty)
  }

  @Test("a function of another type of actor does not run")
  func otherType() async throws {
    let pair = try await Pair()
    try await pair.withService { service, _ throws in
      let error = await failure { try await Host.resolve(id: service.id, using: pair.caller).greet("Ann") }
      #expect(error?.reason == .unknownTarget && error?.mayHaveRun == false)
      #expect(error?.detail.contains("Host.greet") == true)
    }
  }

  @Test("a call that is cut anywhere is refused or dropped")
  func truncated() async throws {
    let pair = try await Pair()
    try await pair.withService { service, _ throws in
      let whole = call(service, Self.add)
      for length in 9..<whole.bytes.count {
        var message = whole
        message.bytes.removeLast(whole.bytes.count - length)
        #expect(await outcome(message, pair) == .badArguments)
      }
      #expect(try await service.sum == 0)
    }
    for packet in [
      Packet(head: []), Packet(head: [1, 0]), Packet(head: [255] + pattern(8)), Packet(head: [], body: [1]),
      Packet(head: [], body: pattern(20)),
    ] {
      #expect(throws: MalformedMessage.self) { try MessageReader(packet) }
    }
  }

  @Test("messages are written as the wire's page shows")
  func vectors() {
    var watch = MessageWriter(.watch, call: 5)
    watch.write(UInt64(7))
    let written = ["watch": watch, "failed": MessageWriter(RemoteCallError(.unknownTarget, "f"), call: 5)]
    let texts = written.mapValues { $0.bytes.map { String(format: "%02x", $0) }.joined() }
    #expect(texts == Repository.vectors("vectors actors").mapValues { String($0) })
  }

  @Test(
    "the type of a function is found in its readable name",
    arguments: [
      ("App.Cache.get(Swift.Int) async throws -> Swift.Int", "App.Cache"),
      ("(extension in Kit):App.Cache<A where A: Swift.Comparable>.get() async throws -> A", "App.Cache"),
      ("App.(Outer in _3F).Cache.(get in _3F)() async throws -> ()", "App.Outer.Cache"),
      ("App.Cache.Entry.get<A where A: Swift.Encodable>(A) async throws -> A", "App.Cache.Entry"),
    ])
  func owner(function: String, type: String) {
    #expect(QualifiedName(ownerOf: function).text == type)
  }
}
