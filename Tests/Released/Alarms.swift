// Alarms, deleted keys, and a store of the user. `make` in this folder builds this program with a released library.
//
// Its arguments are a file of states and a connection string of PostgreSQL. It fills both, prints its records, and ends as a crash does.

import Foundation
import Grapevine
import GrapevineActors
import GrapevinePostgres
import GrapevineStore
import Synchronization

struct Note: Codable, Sendable {
  var text: String = ""
  var due: AlarmTime?
}

struct Unavailable: Error {}

distributed actor Notebook {
  typealias ActorSystem = GossipActorSystem
  let note: StoredState<Note>

  init(_ note: StoredState<Note>, actorSystem: ActorSystem) {
    self.note = note
    self.actorSystem = actorSystem
  }

  distributed func write(_ text: String) async throws { try await note.update { $0.text = text } }
}

distributed actor Reminder: AlarmEntity {
  typealias ActorSystem = GossipActorSystem
  let note: StoredState<Note>

  init(_ note: StoredState<Note>, actorSystem: ActorSystem) {
    self.note = note
    self.actorSystem = actorSystem
  }

  distributed func write(_ new: Note) async throws { try await note.update { ($0, $1) = (new, new.due) } }
  distributed func delete() async throws { try await note.delete() }

  /// Fails, so that the alarm stays.
  func alarm() throws { throw Unavailable() }
}

struct Letters: AlarmValue {
  var times: [AlarmTime] = []
  var dueAt: AlarmTime? { times.min() }
}

distributed actor Outbox: AlarmEntity {
  typealias ActorSystem = GossipActorSystem
  let letters: StoredState<Letters>

  init(_ letters: StoredState<Letters>, actorSystem: ActorSystem) {
    self.letters = letters
    self.actorSystem = actorSystem
  }

  distributed func write(_ times: [AlarmTime]) async throws { try await letters.update { $0.times = times } }

  /// Fails, so that the value stays due.
  func alarm() throws { throw Unavailable() }
}

/// A store of the user, which prints what it saves.
final class OwnStore: StateStore {
  static let rows = MemoryStateStore()
  let isDown = Mutex<Bool>(false)

  func claim<Value: Codable & Sendable>(_ key: StateKey, as type: Value.Type) throws -> (
    claim: Int64, value: Value?
  ) {
    guard !isDown.withLock({ $0 }) else { throw Unavailable() }
    return try Self.rows.claim(key, as: type)
  }

  func save<Value: Codable & Sendable>(_ value: Value, at key: StateKey, claim: Int64) throws -> Bool {
    guard try Self.rows.save(value, at: key, claim: claim) else { return false }
    print(
      "row", key.role, key.name, String(decoding: try JSONEncoder().encode(value), as: UTF8.self),
      separator: "\t")
    return true
  }
}

@main
enum Alarms {
  static func system(in network: MemoryNetwork = MemoryNetwork(), joining contact: GossipNode? = nil)
    async throws -> GossipActorSystem
  {
    let node: GossipNode = try await GossipNode(.init(network: network))
    try await node.join(contact.map { [$0.localEndpoint.text] } ?? [])
    return try await GossipActorSystem(node)
  }

  static func fill(_ store: any StateStore) async throws {
    let host: GossipActorSystem = try await system()
    let reminders: Entities<Reminder> = try await host.entities(
      Reminder.self, as: "reminders", storing: Note(), in: store
    ) {
      Reminder($1, actorSystem: host)
    }
    for (key, seconds): (String, Double?) in [
      ("due", 1_700_000_000), ("später", 4_102_444_800.125), ("never", nil), ("deleted", 4e9),
    ] {
      try await reminders[key].write(Note(text: "größe", due: seconds.map(AlarmTime.init(secondsSince1970:))))
    }
    try await reminders["deleted"].delete()
    let outboxes: Entities<Outbox> = try await host.entities(
      Outbox.self, as: "outboxes", storing: Letters(), in: store
    ) {
      Outbox($1, actorSystem: host)
    }
    for (key, seconds): (String, [Double]) in [
      ("due", [4e9, 1_700_000_000]), ("später", [5e9, 4_102_444_800.125]), ("never", []),
    ] {
      try await outboxes[key].write(seconds.map(AlarmTime.init(secondsSince1970:)))
    }
  }

  /// Prints the offer of a host that has lost its store, and the offer with another host's answer.
  static func loseStore() async throws {
    let (network, store): (MemoryNetwork, OwnStore) = (MemoryNetwork(), OwnStore())
    let first: GossipActorSystem = try await system(in: network)
    let second: GossipActorSystem = try await system(in: network, joining: first.node)
    let books: Entities<Notebook> = try await first.entities(
      Notebook.self, as: "books", storing: Note(), in: store
    ) {
      Notebook($1, actorSystem: first)
    }
    try await books["diary"].write("soup")
    _ = try await second.entities(Notebook.self, as: "books", storing: Note(), in: OwnStore()) {
      Notebook($1, actorSystem: second)
    }
    try await Task.sleep(for: .seconds(2))  // The hosts confirm each other's offers.
    let offers = await first.node.tuples.watch(.prefix("owners/"))
    store.isDown.withLock { $0 = true }
    for key in (0...).lazy.map(String.init).filter({ books.role.owner(of: $0)?.run == first.node.identity })
      .prefix(1)
    {
      try? await books[key].write("")
    }
    var fields: [String] = ["asks", "answers"]
    for await case .changed(let change) in offers where change.tuple.value.contains(Array(fields[0].utf8)) {
      print(fields.removeFirst(), Data(change.tuple.value).base64EncodedString(), separator: "\t")
      if fields.isEmpty { return }
    }
  }

  static func main() async throws {
    try await loseStore()
    try await fill(SQLiteStateStore(path: CommandLine.arguments[1]))
    try await fill(PostgresStateStore(CommandLine.arguments[2]))
  }
}
