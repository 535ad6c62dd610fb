// Auctions that close at their deadline, also when every member has restarted meanwhile. Each line of input is a lot and a bid.
//
// Usage: swift run Auctions NAME [ADDRESS OF A MEMBER]...
//
// All members share the file that AUCTIONS_FILE names, by default auctions.sqlite. With a connection string in AUCTIONS_POSTGRES, they use
// PostgreSQL instead.

import Foundation
import Grapevine
import GrapevineActors
import GrapevinePostgres
import GrapevineStore

struct Lot: AlarmValue {
  var price: Int = 0
  var bidder: String = ""
  var isClosed: Bool = false
  /// Nil before the first bid, and once the sale is announced.
  var deadline: AlarmTime?

  var dueAt: AlarmTime? { deadline }
}

distributed actor Auction: AlarmEntity {
  typealias ActorSystem = GossipActorSystem

  private let name: String
  private let lot: StoredState<Lot>

  init(_ name: String, lot: StoredState<Lot>, actorSystem: ActorSystem) {
    (self.name, self.lot) = (name, lot)
    self.actorSystem = actorSystem
  }

  /// Returns whether the bid leads. The first bid opens the auction for ten seconds.
  distributed func bid(_ price: Int, by bidder: String) async throws -> Bool {
    try await lot.update { lot in
      let deadline: AlarmTime = lot.deadline ?? .now + .seconds(10)
      guard !lot.isClosed, price > lot.price, .now < deadline else { return false }
      (lot.price, lot.bidder, lot.deadline) = (price, bidder, deadline)
      return true
    }
  }

  /// Runs until the last update is saved, so after a crash the sale may be announced twice.
  func alarm() async throws {
    try await lot.update { $0.isClosed = true }
    try await actorSystem.node.broadcast(
      "\(name) sold to \(lot.value.bidder) for \(lot.value.price)", topic: "sales")
    try await lot.update { $0.deadline = nil }
  }
}

func openStore() throws -> any StateStore {
  if let connection = getenv("AUCTIONS_POSTGRES") {
    return try PostgresStateStore(String(cString: connection))
  }
  return try SQLiteStateStore(path: getenv("AUCTIONS_FILE").map { String(cString: $0) } ?? "auctions.sqlite")
}

let arguments: [String] = Array(CommandLine.arguments.dropFirst())
guard let user = arguments.first else {
  print("Usage: Auctions NAME [ADDRESS]...")
  exit(64)
}
let node = try await GossipNode(.init(bind: "127.0.0.1:0", name: user))
let sales: TopicSubscription = try await node.subscription("sales", includesOwn: true)
try await node.join(Array(arguments.dropFirst()))

let system = try await GossipActorSystem(node)
let auctions: Entities<Auction>
do {
  auctions = try await system.entities(
    Auction.self, as: "auctions", storing: Lot(), in: openStore(), idleAfter: .seconds(60)
  ) { [system] name, lot in
    // Only for lots of version 0.6.0, which kept the deadline in the alarm alone.
    if lot.value.deadline == nil, let alarm = lot.alarm { try await lot.update { $0.deadline = alarm } }
    return Auction(name, lot: lot, actorSystem: system)
  }
} catch {
  print(error)
  await node.leave()
  exit(1)
}
print("Others join with: swift run Auctions NAME 127.0.0.1:\(node.localEndpoint.port)")

await withDiscardingTaskGroup { [node, auctions] group in
  group.addTask { [sales] in
    for await sale in sales where !sale.isHistory { print(String(decoding: sale.payload, as: UTF8.self)) }
  }
  group.addTask { for await notice in node.notices { print("notice:", notice) } }
  while let words = readLine()?.split(separator: " ").map(String.init) {
    guard words.count == 2, let price = Int(words[1]) else {
      print("Write a lot and a price, such as: vase 20")
      continue
    }
    do { print(try await auctions[words[0]].bid(price, by: user) ? "you lead" : "too low or too late") } catch
    {
      print("not confirmed: \(error)")
    }
  }
  await node.leave()
}
