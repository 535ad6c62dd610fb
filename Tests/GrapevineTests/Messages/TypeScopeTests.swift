// Message types with the same name in different enclosing types.

import Synchronization
import TestSupport
import Testing

@testable import Grapevine

private enum Cart { struct Deleted: GossipMessage { var id = 1 } }
private enum User { struct Deleted: GossipMessage { var id = 2 } }
private struct Deleted: GossipMessage { var id = 3 }
private enum Moved {
  struct Removed: GossipMessage {
    static let tag = "Deleted"
    var id = 4
  }
}
private struct Box<Content: Codable & Sendable>: GossipMessage { var content: Content }
private enum Signal {
  enum Colour: Int, GossipMessage { case red = 7 }
}

@Suite(.timeLimit(.minutes(5)))
struct TypeScopeTests {
  private func readers(of bytes: [UInt8]) throws -> [Bool] {
    try [
      MessageEnvelope.decode(Cart.Deleted.self, from: bytes) != nil,
      MessageEnvelope.decode(User.Deleted.self, from: bytes) != nil,
      MessageEnvelope.decode(Deleted.self, from: bytes) != nil,
      MessageEnvelope.decode(Moved.Removed.self, from: bytes) != nil,
    ]
  }

  @Test func `a default tag matches only its own type, and a declared tag matches all`() throws {
    #expect(try readers(of: MessageEnvelope.encode(Cart.Deleted())) == [true, false, false, true])
    #expect(try readers(of: MessageEnvelope.encode(Deleted())) == [false, false, true, true])
    #expect(try readers(of: MessageEnvelope.encode(Moved.Removed())) == [true, true, true, true])
    let box = try MessageEnvelope.encode(Box(content: Cart.Deleted()))
    #expect(try MessageEnvelope.decode(Box<Cart.Deleted>.self, from: box) != nil)
    #expect(try MessageEnvelope.decode(Box<User.Deleted>.self, from: box) == nil)
  }

  @Test func `messages pass between this version and one that knows no scopes`() throws {
    #expect(try readers(of: unhex("07 44656c65746564 a1 62 6964 01")) == [true, true, true, true])
    let bytes = try MessageEnvelope.encode(Cart.Deleted())
    #expect(bytes == unhex("07 44656c65746564 db 47565453 fe774cbc a1 62 6964 01"))
    let body = try #require(MessageEnvelope.split(bytes)).body
    #expect(try BinaryCoding.decode(Cart.Deleted.self, from: body).id == 1)
    let colour = try #require(MessageEnvelope.split(MessageEnvelope.encode(Signal.Colour.red)))
    #expect(try BinaryCoding.decode(Signal.Colour.self, from: colour.body) == .red)
  }

  @Test(arguments: [
    ("Shop.Cart.Deleted", "Cart.Deleted"),
    ("main.(unknown context at $55d0c8).Cart.Deleted", "Cart.Deleted"),
    ("(extension in Shop):Model.Cart.Deleted", "Cart.Deleted"),
    ("Shop.Box<Swift.Int>.Deleted", "Box<Int>.Deleted"),
    (
      "A.Pair<Swift.Optional<Foundation.Date>, B.(unknown context at $1).Cart.Item>",
      "Pair<Optional<Date>, Cart.Item>"
    ),
  ])
  func `a path has no modules and no anonymous contexts`(name: String, path: String) {
    #expect(String(decoding: TypeScope.path(of: name), as: UTF8.self) == path)
  }

  @Test func `the path of a local type does not depend on its address`() {
    struct Local: GossipMessage {}
    #expect(TypeScope.path(of: String(reflecting: Local.self)) == Array("TypeScopeTests.Local".utf8))
  }

  @Test func `each kind of reader receives only its own type, and leaves the other type to others`()
    async throws
  {
    let (sender, reader) = try await TestCluster.pair()
    let id = try #require(await sender.members.member(reader.identity)).id
    try await withTimeout {
      var loop = reader.messages(of: User.Deleted.self).makeAsyncIterator()
      var direct = reader.directMessages(of: User.Deleted.self).makeAsyncIterator()
      var questions = reader.questions(of: User.Deleted.self).makeAsyncIterator()
      var answers: [MemberAnswers] = []
      for message in [Cart.Deleted(), User.Deleted()] as [any GossipMessage] {
        try await sender.broadcast(message)
        try await sender.send(message, to: id)
        answers.append(try await sender.ask(message, of: .member(id), within: .seconds(60)))
      }
      #expect(
        await [loop.next()?.value.id, direct.next()?.value.id, questions.next()?.value.id] == [2, 2, 2])
      #expect(await reader.messages(of: Cart.Deleted.self).first { _ in true }?.value.id == 1)
      #expect(await reader.directMessages(of: Cart.Deleted.self).first { _ in true }?.value.id == 1)
      #expect(await reader.questions(of: Cart.Deleted.self).first { _ in true }?.value.id == 1)
      withExtendedLifetime(answers) {}
    }
    for node in [sender, reader] { await node.leave() }
  }

  @Test func `a router has a handler for each type with the same name`() async throws {
    let (sender, reader) = try await TestCluster.pair()
    let calls = Mutex<[String]>([])
    var router = MessageRouter()
    router.on(Cart.Deleted.self) { value, _ in calls.withLock { $0.append("cart \(value.id)") } }
    router.on(User.Deleted.self) { value, _ in calls.withLock { $0.append("user \(value.id)") } }
    router.otherwise { _ in calls.withLock { $0.append("other") } }
    for message in [Cart.Deleted(), User.Deleted(), Deleted()] as [any GossipMessage] {
      try await sender.broadcast(message)
    }
    try await withTimeout { [router] in
      for await message in reader.messages.prefix(3) { try await router.route(message) }
    }
    #expect(calls.withLock { $0 } == ["cart 1", "user 2", "other"])
    for node in [sender, reader] { await node.leave() }
  }
}
