// Stored state beside paused hosts, other versions, retries and hosts without their store.

import Grapevine
import TestSupport
import Testing

@testable import GrapevineActors

@Suite(.timeLimit(.minutes(5)))
struct StateSafetyTests {
  private struct NewItem: Codable, Hashable {
    var name = "tea"
    var note: String?
  }

  private struct NewCart: Codable {
    var items: Set<NewItem> = [NewItem(), NewItem(name: "milk")]
    var saved: [String: NewItem] = [:]
    var swaps: [NewItem: NewItem] = [:]
    var credit: Int?
    var coupon: String? = "spring"
  }

  private struct OldCart: StoredValue {
    struct Item: Codable, Hashable { var name: String }

    static let droppedFields: Set<String> = ["coupon"]
    var items: Set<Item> = []
    var saved: [String: Item] = [:]
    var swaps: [NewItem: Item] = [:]
  }

  private let store = FaultyStateStore()

  private func put(_ value: some Codable & Sendable, at name: String, of role: String = "entities/rooms")
    throws
  {
    let key = StateKey(role: role, name: name)
    _ = try store.rows.save(value, at: key, claim: store.rows.run(.claim(first: 1), at: key)[0].claim)
  }

  @Test func `a host that wakes refuses a call that has waited, and a caller that still waits gets through`()
    async throws
  {
    let system = try await Pair.system(isQuick: true)
    let rooms = try await system.tallies(in: store)
    #expect(try await rooms["a"].post() == 1)
    let (host, receivedAt) = (try #require(system.entityKinds.host(of: "rooms")), MonotonicClock.now())
    await Task(executorPreference: system.node.executor) { while !rooms.role.isPaused {} }.value
    #expect(try await rooms["a"].post() == 2)
    await #expect(throws: Refusal.self) {
      _ = try await host.beginCall(to: "a", from: CallChain(), receivedAt: receivedAt)
    }
    await system.node.leave()
  }

  @Test(arguments: [false, true]) func `a StoredValue refuses a key with an unknown field at any depth`(
    isOwnStore: Bool
  ) async throws {
    let system = try await Pair.system()
    let carts = RoleStore(isOwnStore ? store : store.rows, of: try await system.node.role("carts"), .patient)
    _ = try await carts.identify()
    func load(_ cart: NewCart) async throws -> OldCart {
      try put(cart, at: "a", of: "carts")
      return try await StoredState(claiming: "a", in: carts, initial: OldCart(), hasAlarm: false) { _ in }
        .value
    }
    #expect(try await load(NewCart()).items.count == 2)
    let noted = NewItem(note: "green")
    for (cart, field) in [
      (NewCart(credit: 50), "credit"), (NewCart(items: [NewItem(), noted]), "note"),
      (NewCart(saved: ["x": noted]), "note"), (NewCart(swaps: [noted: noted]), "note"),
    ] {
      let error = await #expect(throws: ConfigurationError.self) { try await load(cart) }
      #expect(error?.description.contains("(\"\(field)\")") == true)
    }
    await system.node.leave()
  }

  @Test func `a StoredValue keeps its own rules within optionals, collections and other types`() async throws
  {
    enum Step<Cart: Codable & Sendable>: Codable { case paid(cart: Cart) }
    struct Shop: StoredValue { var first: OldCart, second: OldCart.Item? }
    struct Loose: Codable { var first: OldCart }
    struct Offer: Codable { var first = NewCart(), second = ["name": "tea", "coupon": "spring"] }
    let system = try await Pair.system()
    let carts = RoleStore(store.rows, of: try await system.node.role("carts"), .patient)
    func loads(_ new: some Codable & Sendable, as old: some Codable & Sendable) async throws -> Bool {
      try put(new, at: "a", of: "carts")
      return (try? await StoredState(claiming: "a", in: carts, initial: old, hasAlarm: false) { _ in }) != nil
    }
    for cart in [NewCart(), NewCart(credit: 50)] {
      let results = try await [
        loads(cart, as: OldCart?.none), loads(["a": [nil, cart]], as: [String: [OldCart?]]()),
        loads(Step.paid(cart: cart), as: Step.paid(cart: OldCart())),
        loads(["first": cart], as: Shop(first: OldCart(), second: nil)),
        loads(["first": cart], as: Loose(first: OldCart())),
      ]
      #expect(results == Array(repeating: cart.credit == nil, count: 5))
    }
    #expect(
      try await !loads(Offer(), as: Shop(first: OldCart(), second: nil)),
      "a cart's droppedFields do not cover its neighbour")
    #expect(try await !loads(Offer(), as: Loose(first: OldCart())), "a plain wrapper is protected too")
    await system.node.leave()
  }

  @Test(arguments: [false, true]) func `a rollback cannot erase a field of a plain Codable type`(
    isOwnStore: Bool
  )
    async throws
  {
    struct Old: Codable { var visits = 0 }
    struct New: Codable { var visits = 0, credit: Int? }
    let system = try await Pair.system()
    let wallets = RoleStore(
      isOwnStore ? store : store.rows, of: try await system.node.role("wallets"), .patient)
    _ = try await wallets.identify()
    func load<Value: Codable & Sendable>(_ initial: Value) async throws -> Value {
      let state = try await StoredState(claiming: "a", in: wallets, initial: initial, hasAlarm: false) { _ in
      }
      return state.value
    }
    try put(New(visits: 3), at: "a", of: "wallets")
    #expect(try await load(Old()).visits == 3)
    try put(New(credit: 500), at: "a", of: "wallets")
    let error = await #expect(throws: ConfigurationError.self) { try await load(Old()) }
    #expect(
      ["credit", "StoredValue", "droppedFields"].allSatisfy { error?.description.contains($0) == true })
    #expect(try await load(New()).credit == 500)
    await system.node.leave()
  }

  @Test func `a store may keep instances instead of encoding them`() async throws {
    let system = try await Pair.system()
    let tally = try await system.tallies(in: InstanceStore(), as: "instances")["a"]
    for count in 1...2 {
      #expect(try await tally.post() == count)
      try await tally.close()
    }
    await system.node.leave()
  }

  @Test func `a store that accepts only its own types keeps working, with a notice`() async throws {
    struct Picky: StateStore {
      let rows = MemoryStateStore()

      func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) throws -> (
        claim: Int64, value: Value?
      ) {
        guard type == String.self || type == Posts.self else { throw Plain() }
        return try rows.claim(key, as: type)
      }

      func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) throws -> Bool {
        try rows.save(value, at: key, claim: claim)
      }
    }
    let system = try await Pair.system()
    #expect(try await system.tallies(in: Picky())["a"].post() == 1)
    #expect(await system.node.notices.first { $0.kind == .fieldsUnchecked }?.name == "entities/rooms")
    await system.node.leave()
  }

  /// The call is to "a", and "" stands for its own update. The last step is refused.
  @Test(arguments: [[""], ["b"], ["", "b"], ["b", ""], ["c", "b"]])
  func `a call may be repeated only when none of its steps has counted`(steps: [String]) async throws {
    let system = try await Pair.system()
    let (rooms, refused) = (try await system.tallies(in: store), steps.last == "" ? "a" : "b")
    _ = try await rooms[refused].read()
    try put(Posts(), at: refused)
    let error = await #expect(throws: StateError.self) {
      try await rooms["a"].post(to: steps.map { $0 == "" ? nil : try rooms[$0] })
    }
    #expect(error?.mayHaveCounted == (steps.count > 1))
    await system.node.leave()
  }

  @Test func `a host without its store gives its keys to a host that has it, and takes them back`()
    async throws
  {
    let (pair, other) = (try await Pair(), FaultyStateStore(rows: store.rows))
    let rooms = try await pair.callee.tallies(in: store)
    try await pair.caller.tallies(in: other)
    try #require(await eventually { rooms.role.placement.members.count == 2 })
    let key = try #require((0..<200).map { "k\($0)" }.first(where: rooms.role.isOwner))
    #expect(try await rooms[key].post() == 1)
    (store.mode, other.mode) = (.down, .down)
    for index in 0..<40 {
      for name in [key, "k\(index)"] { #expect((try? await rooms[name].post()) == nil) }
      try #require(rooms.role.placement.members.count == 2)
      try await Task.sleep(for: .milliseconds(100))
    }
    other.mode = .working
    #expect(await eventually { (try? await rooms[key].post()) == 2 })
    store.mode = .working
    #expect(await eventually { rooms.role.isOwner(of: key) })
    #expect(try await rooms[key].post() == 3)
    await pair.leave()
  }

  @Test func `a job moves away from a host without its store`() async throws {
    let (pair, stores, log) = (try await Pair(), [store, FaultyStateStore(rows: store.rows)], Log())
    try await withThrowingDiscardingTaskGroup { group in
      for (index, system) in [pair.caller, pair.callee].enumerated() {
        group.addTask {
          try await system.node.runAsOwner(of: "job", storing: 0, in: stores[index], rules: .patient) {
            position in
            while await Task.pause(for: .milliseconds(20)) {
              try await position.update { $0 += 1 }
              log.add("\(index)")
            }
          }
        }
      }
      let role = try await pair.caller.node.role("jobs/job")
      try #require(await eventually { role.placement.members.count == 2 })
      let owner = role.isOwner(of: "job") ? 0 : 1
      #expect(await eventually { log.entries.last == "\(owner)" })
      stores[owner].mode = .down
      #expect(await eventually { log.entries.last == "\(1 - owner)" })
      await pair.leave()
    }
  }
}
