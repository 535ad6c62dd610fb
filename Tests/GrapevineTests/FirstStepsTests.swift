import Grapevine
import Testing

@Suite("First steps of a program", .timeLimit(.minutes(5)))
struct FirstStepsTests {
  struct Order: GossipMessage { var item: String }

  let network = MemoryNetwork()

  @Test("the first message of a newcomer can be answered, and names its sender")
  func answer() async throws {
    let first = try await GossipNode(on: network)
    try await first.join()
    for number in 1...10 {
      let second = try await GossipNode(on: network, core: GossipNode.Configuration(name: "\(number)").core)
      try await second.join([first.localEndpoint.text])
      try await second.broadcast("hello")
      var messages = first.messages.makeAsyncIterator()
      let message = try #require(await messages.next())
      #expect(await first.members.label(of: message.sender) == "\(number)")
      try await first.send("thanks", to: message.sender)
      var answers = second.directMessages.makeAsyncIterator()
      let answer = try #require(await answers.next())
      #expect("\(answer)" == "thanks")
      #expect(await second.members.label(of: answer.sender) == first.localEndpoint.text)
      await second.leave()
    }
    await first.leave()
  }

  @Test("messages of every kind print as their content")
  func texts() async throws {
    let first = try await GossipNode(on: network)
    let second = try await GossipNode(on: network)
    try await first.join()
    try await second.join([first.localEndpoint.text])
    try await second.subscribe("menu")
    var orders = second.messages(of: Order.self).makeAsyncIterator()
    var menus = second.messages(topic: "menu").makeAsyncIterator()
    var others = second.messages.makeAsyncIterator()
    try await first.broadcast(Order(item: "soup"))
    try await first.broadcast("soup", topic: "menu")
    try await first.broadcast("hello")
    #expect("\(try #require(await orders.next()))" == "Order(item: \"soup\")")
    #expect("\(try #require(await menus.next()))" == "soup")
    let message = try #require(await others.next())
    #expect("\(message)" == "hello" && "\(message.payload)" == "hello")
    await second.leave()
    await first.leave()
  }

  @Test("a sender that is gone has no name, and its digits stand for it")
  func unknown() async throws {
    let node = try await GossipNode(on: network)
    try await node.join()
    let run = MemberID(7)
    #expect(await node.members.label(of: run) == run.description)
    await #expect(throws: DirectError.unknownMember) { try await node.send("hello", to: run) }
    await node.leave()
  }
}
