// What only the library writes. `make` in this folder builds this program with a released library.
//
// It founds a cluster at the address of its argument, runs a job and entities, and prints their terms and addresses. Its offer of the
// job stays in the middle of a handover until the program is killed.

import Foundation
import Grapevine
import GrapevineActors

distributed actor Room {
  typealias ActorSystem = GossipActorSystem

  distributed func enter() {}
}

/// Prints a line with a name, and a value as text, as CBOR in Base64, and as JSON.
func record(_ name: String, _ value: some Codable & CustomStringConvertible) throws {
  let binary: String = Data(try BinaryCoding.encode(value)).base64EncodedString()
  let json: String = String(decoding: try JSONEncoder().encode(value), as: UTF8.self)
  FileHandle.standardOutput.write(Data("\(name)\t\(value)\t\(binary)\t\(json)\n".utf8))
}

@main
enum Owners {
  static func main() async throws {
    let node: GossipNode = try await GossipNode(.init(bind: CommandLine.arguments[1], name: "Pirol"))
    try await node.join()
    let system: GossipActorSystem = try await GossipActorSystem(node)
    let rooms: Entities<Room> = try await system.entities(Room.self) { key, term in
      let room: Room = Room(actorSystem: system)
      try record("term/\(key)", term)
      try record("instance/\(key)", room.id)
      return room
    }
    for key in ["lobby", "küche"] { try await rooms[key].enter() }
    try record("entity/lobby", rooms["lobby"].id)
    try record("actor", Room(actorSystem: system).id)
    try await node.runAsOwner(of: "nightly", rules: RoleRules(handoverTimeout: .seconds(3_600))) { term in
      try record("term/nightly", term)
      // In a task of its own, which is not cancelled.
      try await Task { try await node.role("jobs/nightly").withdraw() }.value
    }
  }
}
