import GrapevineCore
import GrapevineTransport
import Testing

@testable import Grapevine

@Suite("Member events, on their way to readers", .timeLimit(.minutes(5)))
struct FeedTests {
  func event(_ number: UInt16, _ change: MemberChange = .joined) -> MemberEvent {
    let endpoint = Endpoint(ipv4: 0x7f00_0001, port: number)
    return MemberEvent(
      change: change,
      member: Member(id: StableID(address: endpoint), run: MemberID(UInt64(number)), endpoint: endpoint))
  }

  @Test("every reader gets all events from its subscription on, in order")
  func order() async {
    let feed = EventFeed()
    #expect(!feed.wantsMembers)
    let first = feed.subscribeToMembers()
    send(event(1), to: feed)
    let second = feed.subscribeToMembers()
    send(event(2, .suspected), to: feed)
    feed.send(.joinFailed)
    send(event(2, .recovered), to: feed)
    feed.finish()
    var seen: [[MemberEvent]] = []
    for stream in [first, second] {
      var events: [MemberEvent] = []
      for await event in stream { events.append(event) }
      seen.append(events)
    }
    #expect(seen[0] == [event(1), event(2, .suspected), event(2, .recovered)])
    #expect(seen[1] == [event(2, .suspected), event(2, .recovered)])
  }

  @Test("a reader that falls behind loses the oldest, which is counted")
  func slowReader() async {
    let feed = Feed<MemberEvent>()
    let stream = feed.subscribe()
    for number in 1...1_030 { feed.send(event(UInt16(number))) }
    #expect(feed.lostCount == 6)
    feed.finish()
    var ports: [UInt16] = []
    for await event in stream { ports.append(event.member.endpoint.port) }
    #expect(ports == Array(7...1_030))
  }

  private func send(_ change: MemberEvent, to feed: EventFeed) {
    let member = change.member
    feed.send(.member(change.change, member.id, member.run, member.endpoint), member: change)
  }

  @Test(arguments: [EventReader.Scope.members, .both])
  func `a slow reader keeps the latest state of each member, in order`(scope: EventReader.Scope) async {
    let feed = EventFeed()
    let reader = feed.reader(of: scope)
    let outdated = [event(1, .suspected), event(2, .failed), event(3, .updated), event(4, .suspected)]
    let needed = [
      event(1, .left), event(2, .joined), event(3, .updated), event(2, .updated), event(4, .recovered),
    ]
    let storm = Array(repeating: event(5, .updated), count: 5_000)
    for change in outdated + needed + storm { send(change, to: feed) }
    feed.finish()
    var seen: [MemberEvent] = []
    while let change = await reader.next()?.member { seen.append(change) }
    #expect(seen == needed + storm.prefix(1_025))
    #expect(feed.lostCount == 4 + 5_000 - 1_025)
  }

  @Test func `a watch ends when it cannot keep the state of all members`() async {
    let feed = EventFeed()
    let reader = feed.reader(of: .members)
    var change = event(1)
    for number in 1...70_000 as ClosedRange<UInt64> {
      change.member.id = StableID(number)
      send(change, to: feed)
    }
    var count = 0
    while await reader.next() != nil { count += 1 }
    #expect(count == 65_536 + 1_024)
  }

  @Test("a dropped reader is removed; after the end a subscription is empty")
  func end() async {
    let feed = EventFeed()
    do {
      let stream = feed.subscribeToMembers()
      #expect(feed.wantsMembers)
      _ = stream
    }
    #expect(!feed.wantsMembers)
    feed.finish()
    var late = feed.subscribeToMembers().makeAsyncIterator()
    #expect(await late.next() == nil)
  }

  @Test("members are listed by label, those of one label by id")
  func labels() {
    var named = event(1).member
    named.name = "b"
    var other = event(2).member
    other.name = "a"
    let nameless = event(3).member
    #expect(named.label == "b")
    #expect(nameless.label == "127.0.0.1:3")
    #expect(Member.sorted([named, nameless, other]) == [nameless, other, named])
  }

  @Test("members are there as long as they are not known to be gone")
  func living() {
    var member = event(1).member
    let living = MemberStatus.allCases.filter { status in
      member.status = status
      return member.isLiving
    }
    #expect(living == [.alive, .suspect])
  }
}

@Suite("Where others reach a node", .timeLimit(.minutes(5)))
struct AdvertisingTests {
  let bound = Endpoint(ipv4: 0, port: 7_946)

  @Test("a bound address counts unless it is a wildcard")
  func concrete() {
    #expect(bound.ifConcrete == nil)
    #expect(Endpoint(high: 0, low: 0, port: 1).ifConcrete == nil)
    let one = Endpoint(ipv4: 0x7f00_0001, port: 1)
    #expect(one.ifConcrete == one)
  }

  @Test("port 0 stands for the bound port; other ports are unchanged")
  func port() throws {
    #expect(try Endpoint.advertised("10.0.0.4:0", bound: bound).text == "10.0.0.4:7946")
    #expect(try Endpoint.advertised("10.0.0.4:80", bound: bound).text == "10.0.0.4:80")
  }

  @Test("an address that nobody can send to is refused", arguments: ["0.0.0.0:1", "[::]:1", "224.0.0.1:1"])
  func unreachable(text: String) async {
    #expect(throws: AddressError.unreachable(text: text)) {
      try Endpoint.advertised(text, bound: bound)
    }
    var configuration = GossipNode.Configuration(bind: "127.0.0.1:0")
    configuration.advertise = text
    await #expect(throws: AddressError.unreachable(text: text)) { _ = try await GossipNode(configuration) }
  }
}
