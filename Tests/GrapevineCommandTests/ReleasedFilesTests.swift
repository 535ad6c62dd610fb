// The files of released agents, in Tests/Released, can be read completely.

import Foundation
import GrapevineConsole
import GrapevineCore
import GrapevineSecurity
import GrapevineStore
import TestSupport
import Testing

@testable import Grapevine

@Suite("Files of released agents open completely", .timeLimit(.minutes(5)))
struct ReleasedFilesTests {
  private let copy: ReleasedCopy

  init() throws { copy = try ReleasedCopy() }

  private static let binary: [UInt8] = [0x00, 0xff, 0x0a, 0x80]

  /// The tuples of a store with these keys, in order.
  private static func tuples(_ names: [String], of release: Release) throws -> [StoredTuple] {
    let values = [
      "ephemeral": "127.77.0.2:80", "expiring": "until 2035", "first": "one, written again",
      "long": (1...1_000).map { "\($0)\n" }.joined(), "replaced": "new", "schlüssel": "größe",
      "text": "Hello, world", "third": "3",
    ]
    return try names.map { name in
      let version = try #require(release.versions[name].flatMap { TupleVersion($0) })
      let isBinary = name == "binary"
      return StoredTuple(
        Tuple(
          key: isBinary ? binary : Array(name.utf8),
          value: isBinary ? binary : Array((values[name] ?? "").utf8), version: version,
          expiresAt: name == "expiring" ? version.clock.milliseconds + 3_600 * 86_400_000 : nil,
          isEphemeral: name == "ephemeral"),
        isTombstone: ["removed", "second"].contains(name))
    }
  }

  @Test("the store of an agent that left has every tuple, removal and date", arguments: releases)
  func stoppedStore(release: Release) throws {
    let loaded = try copy.store(release.path("stopped"))
    #expect(loaded.damage == nil && loaded.findings.damaged == 0)
    #expect(loaded.findings.upgradedFrom == release.upgradedFrom)
    #expect(loaded.history == release.stoppedHistory)
    let names = [
      "binary", "empty", "ephemeral", "expiring", "long", "removed", "replaced", "schlüssel", "text",
    ]
    #expect(loaded.tuples == (try Self.tuples(names, of: release)))
  }

  @Test(
    "the store of an agent that was killed has the writes that were in its log alone", arguments: releases)
  func killedStore(release: Release) throws {
    let loaded = try copy.store(release.path("killed"))
    #expect(loaded.damage == nil && loaded.findings.damaged == 0)
    #expect(loaded.history == release.killedHistory)
    let names = [
      "binary", "empty", "ephemeral", "expiring", "first", "long", "removed", "replaced", "schlüssel",
      "second", "text", "third",
    ]
    #expect(loaded.tuples == (try Self.tuples(names, of: release)))
  }

  /// The member of the agents' cluster at 127.77.0.NUMBER.
  private static func member(
    _ number: UInt32, _ name: String?, run: MemberID, incarnation: UInt32 = 1
  ) -> RememberedMember {
    RememberedMember(
      run: run, name: name, endpoint: Endpoint(ipv4: 0x7f4d_0000 | number, port: 7_946),
      incarnation: incarnation)
  }

  @Test(
    "the members are there, the living and the failed, and the node's own name and incarnation",
    arguments: releases)
  func members(release: Release) throws {
    let unnamed = Self.member(3, nil, run: release.unnamed)
    let stopped = try SnapshotDirectory(copy.file(release.path("stopped"))).load()
    #expect(stopped.recovery == .loaded(members: 3))
    #expect(stopped.stored?.name == "Amsel")
    let greenfinch = Self.member(2, "Grünfink", run: release.greenfinch)
    let failed = Self.member(4, "Dohle", run: release.jackdaw)
    #expect(
      stopped.stored?.snapshot == MemberSnapshot(incarnation: 1, members: [greenfinch, unnamed, failed]))
    let killed = try SnapshotDirectory(copy.file(release.path("killed"))).load()
    #expect(killed.recovery == .loaded(members: 2))
    #expect(killed.stored?.name == "Kleiber")
    let later = release.incarnations.map { number, incarnation in
      let (name, run): (String?, MemberID) =
        number == 2 ? ("Grünfink", release.greenfinch) : (nil, release.unnamed)
      return Self.member(number, name, run: run, incarnation: incarnation)
    }
    #expect(killed.stored?.snapshot == MemberSnapshot(incarnation: 2, members: later))
  }

  @Test(
    "the messages that an agent consumed are known, and whether it shut down cleanly", arguments: releases)
  func messages(release: Release) throws {
    for directory in ["stopped", "killed"] {
      let loaded = try SnapshotDirectory(copy.file(release.path(directory))).loadMessages()
      #expect(loaded.setAside == nil)
      #expect(loaded.stored?.taken == release.messages?[directory])
      #expect(loaded.stored?.isComplete == release.messages.map { _ in directory == "stopped" })
      let gone = loaded.stored?.gone ?? []
      #expect(gone == (directory == "stopped" ? release.gone : []))
    }
  }

  @Test("the key file has both keys, and the same one seals", arguments: releases)
  func keys(release: Release) throws {
    let keyring = try KeyFile.read(copy.file(release.path("keys")))
    let (ids, sealing) = (keyring.ids.map(\.description), keyring.sealing?.description)
    #expect(ids == release.keys)
    #expect(sealing == release.keys[0])
  }

  @Test("the identity file is the same member's", arguments: releases)
  func identity(release: Release) throws {
    let identity = try IdentityFile.read(copy.file(release.path("identity")))
    let member = identity.publicKey.description
    #expect(member == release.identity)
  }

  @Test(
    "an agent starts with all of the files, and shows the tuples", arguments: releases, ["stopped", "killed"])
  func agent(release: Release, directory: String) throws {
    let socket = copy.file("agent.sock")
    let agent = try WatchedAgent(
      [
        "--data", copy.file(release.path(directory)), "--keys", copy.file(release.path("keys")), "--identity",
        copy.file(release.path("identity")), "--join-timeout", "1",
      ], control: socket)
    try #require(agent.wait { $0.contains { $0["state"]?.text == "connected" } })
    for event in ["snapshot", "tuples"] {
      #expect(agent.printed.first { $0["event"]?.text == event }?["outcome"]?.text == "loaded", "\(event)")
    }
    let list = try RunningProgram(["tuples", "list", "--json", "--agent", socket]).finish()
    var shown: [String: JSONValue] = [:]
    for line in list.output.split(separator: "\n") {
      let tuple = try JSONReader.read(Array(line.utf8)[...])
      if let key = tuple["key"]?.text ?? tuple["keyHex"]?.text { shown[key] = tuple }
    }
    // Without those that end one day, and those of a writer that is gone.
    let lasting = ["00ff0a80", "empty", "long", "replaced", "schlüssel", "text"]
    let expected = directory == "killed" ? lasting + ["first", "third"] : lasting
    #expect(Set(shown.keys).subtracting(["expiring", "ephemeral"]) == Set(expected))
    #expect(shown["text"]?["value"]?.text == "Hello, world")
    #expect(shown["text"]?["version"]?.text == release.versions["text"])
    #expect(shown["00ff0a80"]?["valueBase64"]?.text == "AP8KgA==")
    agent.signal(SIGTERM)
    let ended = agent.finish()
    #expect(ended.code == 0, "\(ended.error)")
  }

  /// Prints the variables of an event, and its input in hexadecimal.
  private static let printEvent =
    "echo $GRAPEVINE_REPEATED $GRAPEVINE_EVENT $GRAPEVINE_TOPIC $GRAPEVINE_KEY $GRAPEVINE_CHANGE "
    + "$GRAPEVINE_NAME $GRAPEVINE_ADDRESS $GRAPEVINE_SENDER $GRAPEVINE_TIME ${GRAPEVINE_HISTORY:+history} $(od -An -tx1)"

  /// What that prints for the queued commands of each data directory: those of messages, then those of tuples.
  private static let queued = [
    "3072f1b5/queued": [
      "1 message jobs Zeisig 127.77.0.7:7946 56a0b2df4d91dabe 1798280407267 6a 6f 62 20 34",
      "1 message jobs Zeisig 127.77.0.7:7946 56a0b2df4d91dabe 1798280407271 00 ff 0a 80",
    ],
    "3072f1b5/killed": [
      "1 message jobs Grünfink 127.77.0.2:7946 9abd274db569a852 1763720405138 6a 6f 62 20 31",
      "1 message jobs Grünfink 127.77.0.2:7946 9abd274db569a852 1763720405143 6a 6f 62 20 32",
      "1 tuple third published 1763720405120 33",
    ],
    "2a138f97/queued": [
      "1 message jobs Zeisig 127.77.0.7:7946 eac681b45ae7cfce 1798506660763 6a 6f 62 20 34",
      "1 message jobs Zeisig 127.77.0.7:7946 eac681b45ae7cfce 1798506660778 00 ff 0a 80",
    ],
    "2a138f97/killed": [
      "1 message jobs Grünfink 127.77.0.2:7946 f9e3809e59a7e213 1763946624155 6a 6f 62 20 31",
      "1 message jobs Grünfink 127.77.0.2:7946 f9e3809e59a7e213 1763946624162 6a 6f 62 20 32",
      "1 tuple third published 1763946624135 33",
    ],
    "da3d6380/queued": [
      "1 message jobs Zeisig 127.77.0.7:7946 639479c4063be048 1798665866792 6a 6f 62 20 34",
      "1 message jobs Zeisig 127.77.0.7:7946 639479c4063be048 1798665866824 00 ff 0a 80",
    ],
    "da3d6380/killed": [
      "1 message jobs Grünfink 127.77.0.2:7946 516ef850fdd5de01 1764105803073 6a 6f 62 20 31",
      "1 message jobs Grünfink 127.77.0.2:7946 516ef850fdd5de01 1764105803108 6a 6f 62 20 32",
      "1 tuple third published 1764105802951 33",
    ],
    "da3d6380/history": [
      "1 message jobs Specht 127.77.0.18:7946 827e587def6708ee 1798665868415 history 6a 6f 62 20 35",
      "1 message jobs Specht 127.77.0.18:7946 827e587def6708ee 1798665868416 history 6a 6f 62 20 36",
    ],
    "5f673166/queued": [
      "1 message jobs Zeisig 127.77.0.7:7946 5180833b042ff84e 1798768113009 6a 6f 62 20 34",
      "1 message jobs Zeisig 127.77.0.7:7946 5180833b042ff84e 1798768113018 00 ff 0a 80",
    ],
    "5f673166/killed": [
      "1 message jobs Grünfink 127.77.0.2:7946 1c98b60e9803ca3f 1764208048983 6a 6f 62 20 31",
      "1 message jobs Grünfink 127.77.0.2:7946 1c98b60e9803ca3f 1764208048990 6a 6f 62 20 32",
      "1 tuple third published 1764208048961 33",
    ],
    "5f673166/history": [
      "1 message jobs Specht 127.77.0.18:7946 b71c8714b65eef13 1798768114579 history 6a 6f 62 20 35",
      "1 message jobs Specht 127.77.0.18:7946 b71c8714b65eef13 1798768114579 history 6a 6f 62 20 36",
    ],
    "d53d2a3e/queued": [
      "1 message jobs Zeisig 127.77.0.7:7946 8817506f6ee02adc 1798846500567 6a 6f 62 20 34",
      "1 message jobs Zeisig 127.77.0.7:7946 8817506f6ee02adc 1798846500635 00 ff 0a 80",
    ],
    "d53d2a3e/killed": [
      "1 message jobs Grünfink 127.77.0.2:7946 9c2d42ef835747cc 1764286431818 6a 6f 62 20 31",
      "1 message jobs Grünfink 127.77.0.2:7946 9c2d42ef835747cc 1764286431856 6a 6f 62 20 32",
    ],
    "d53d2a3e/history": [
      "1 message jobs Specht 127.77.0.18:7946 5e498328e1f269e4 1798846503035 history 6a 6f 62 20 35",
      "1 message jobs Specht 127.77.0.18:7946 5e498328e1f269e4 1798846503069 history 6a 6f 62 20 36",
    ],
    "bedf0b7a/queued": [
      "1 message jobs Zeisig 127.77.0.7:7946 db12fe4e159c451a 1799096098557 6a 6f 62 20 34",
      "1 message jobs Zeisig 127.77.0.7:7946 db12fe4e159c451a 1799096098578 00 ff 0a 80",
    ],
    "bedf0b7a/killed": [
      "1 message jobs Grünfink 127.77.0.2:7946 1f58d241bd86cca6 1764536029782 6a 6f 62 20 31",
      "1 message jobs Grünfink 127.77.0.2:7946 1f58d241bd86cca6 1764536029826 6a 6f 62 20 32",
    ],
    "bedf0b7a/history": [
      "1 message jobs Specht 127.77.0.18:7946 6227e78f393fb9b4 1799096100445 history 6a 6f 62 20 35",
      "1 message jobs Specht 127.77.0.18:7946 6227e78f393fb9b4 1799096100479 history 6a 6f 62 20 36",
    ],
    "733b0f04/queued": [
      "1 message jobs Zeisig 127.77.0.7:7946 1e90de0af38b5b69 1799514395923 6a 6f 62 20 34",
      "1 message jobs Zeisig 127.77.0.7:7946 1e90de0af38b5b69 1799514395951 00 ff 0a 80",
    ],
    "733b0f04/killed": [
      "1 message jobs Grünfink 127.77.0.2:7946 6b5af06efc56fd7f 1764954328890 6a 6f 62 20 31",
      "1 message jobs Grünfink 127.77.0.2:7946 6b5af06efc56fd7f 1764954328934 6a 6f 62 20 32",
    ],
    "733b0f04/history": [
      "1 message jobs Specht 127.77.0.18:7946 22e89062c0a5389d 1799514397805 history 6a 6f 62 20 35",
      "1 message jobs Specht 127.77.0.18:7946 22e89062c0a5389d 1799514397839 history 6a 6f 62 20 36",
    ],
  ]

  @Test(
    "queued commands run in order, with their variables and input, marked as repeated",
    arguments: queued.keys.sorted())
  func commands(directory: String) throws {
    let expected = try #require(Self.queued[directory])
    // From 0.7.0 on, no command for a tuple is queued: see `ReleasedAppliedTests`.
    let hasApplied: Bool = FileManager.default.fileExists(atPath: copy.file(directory + "/applied"))
    let handlers: [String] = hasApplied ? ["message:jobs"] : ["message:jobs", "tuple:third"]
    let options = handlers.flatMap { ["--on", $0 + "=" + Self.printEvent] }
    let agent = try WatchedAgent(["--data", copy.file(directory), "--join-timeout", "1"] + options)
    let spool = copy.file(directory + "/commands")
    #expect(blockUntil { (try? FileManager.default.contentsOfDirectory(atPath: spool)) == [] })
    #expect(agent.wait { $0.count { $0["output"] != nil } >= expected.count })
    let outputs = handlers.flatMap { handler in
      agent.printed.compactMap { $0["on"]?.text == handler ? $0["output"]?.text : nil }
    }
    #expect(outputs == expected)
    agent.signal(SIGTERM)
    #expect(agent.finish().code == 0)
  }
}
