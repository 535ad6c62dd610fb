// The control socket's requests about tuples.

import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  /// The requests about tuples. Docs/control.md describes them.
  static func tuples(of node: GossipNode, rules: TupleRules?) -> [ControlRequest] {
    [
      tupleGet(node), tuplePut(node, valueLimit: rules?.valueLimit ?? 0), tupleRemove(node), tupleList(node),
      tupleWatch(node), tupleCount(node), tupleBackup(node), tupleRestore(node),
    ]
  }

  private static func tupleGet(_ node: GossipNode) -> ControlRequest {
    let usage = "tuple-get KEY"
    return .ofBytes("tuple-get", usage: usage) { call, answer in
      guard call.words.count == 1 else {
        throw ControlFailure("found \(call.words.count) arguments; usage: \(usage)")
      }
      let tuple = await node.tuples.tuple(TupleKey(call.words[0]))
      // As a list, since a value may be longer than the limit for other answers.
      try await answer.list(tuple.map { [$0] } ?? []) { tuple, writer in
        writer.object { TupleReport.fields(of: tuple, &$0) }
      }
      try await end(answer) { $0.field("found", tuple != nil) }
    }
  }

  private static func tuplePut(_ node: GossipNode, valueLimit: Int) -> ControlRequest {
    .ofBytes(
      "tuple-put", usage: TupleWrite.usage,
      valueLength: { words in
        let length = try TupleWrite(put: words).length
        guard length <= valueLimit else {
          throw TupleReport.failure(.valueTooLong(limit: valueLimit))
        }
        return length
      },
      answer: { call, answer in
        let write = try TupleWrite(put: call.words)
        if write.condition != nil { try await awaitWholeMap(node, for: "check a condition") }
        try await reporting(answer, node) {
          let version = try await node.tuples.publish(
            write.key, call.value, lifetime: write.lifetime, if: write.condition,
            acknowledged: write.acknowledgement)
          try await end(answer) { $0.field("version", version.description) }
        }
      })
  }

  private static func tupleRemove(_ node: GossipNode) -> ControlRequest {
    .ofBytes("tuple-remove", usage: TupleWrite.removeUsage) { call, answer in
      let write = try TupleWrite(remove: call.words)
      if write.condition != nil { try await awaitWholeMap(node, for: "check a condition") }
      try await reporting(answer, node) {
        let version = try await node.tuples.remove(
          write.key, if: write.condition, acknowledged: write.acknowledgement)
        try await end(answer) { object in
          object.field("found", version != nil)
          if let version { object.field("version", version.description) }
        }
      }
    }
  }

  private static func tupleList(_ node: GossipNode) -> ControlRequest {
    let usage = "tuple-list [PREFIX [keys|brief]]"
    return .ofBytes("tuple-list", usage: usage) { call, answer in
      let onlyKeys = call.words.count == 2 && call.words[1].elementsEqual("keys".utf8)
      let isBrief = call.words.count == 2 && call.words[1].elementsEqual("brief".utf8)
      guard call.words.count < 2 || onlyKeys || isBrief else {
        throw ControlFailure("found \(quoted(call.words[1])) after the prefix; usage: \(usage)")
      }
      let tuples = await node.tuples.all(prefix: TupleKey(call.words.first ?? []))
      // A page with values may be as long as one of them.
      let shown = isBrief ? Array(tuples.prefix(briefTuples)) : tuples
      try await answer.list(shown, pageLines: onlyKeys || isBrief ? ControlAnswer.pageLines : 1) {
        tuple, writer in
        let hasValue = !onlyKeys && (!isBrief || tuple.value.count <= briefBytes)
        writer.object { TupleReport.fields(of: tuple, hasValue: hasValue, &$0) }
      }
      let folders =
        isBrief ? folders(of: tuples.lazy.map(\.key), behind: call.words[0].count) : (names: [], count: 0)
      try await end(answer) {
        $0.field("count", tuples.count)
        guard isBrief else { return }
        $0.field("folders", list: folders.names)
        $0.field("folderCount", folders.count)
      }
    }
  }

  /// The next parts of sorted keys behind a prefix, up to and with a slash: `config/`, `service/`. The first ones, and how
  /// many there are.
  static func folders(
    of keys: some Sequence<[UInt8]>, behind count: Int
  ) -> (names: [String], count: Int) {
    var (found, all, last): ([String], Int, ArraySlice<UInt8>) = ([], 0, [])
    for key in keys {
      let rest = key.dropFirst(count)
      guard last.isEmpty || !rest.starts(with: last), let name = rest.firstIndex(where: { $0 != 0x2f }),
        let slash = rest[name...].firstIndex(of: 0x2f)
      else { continue }
      last = rest[...slash]
      guard let text = String(validating: last, as: UTF8.self) else { continue }
      all += 1
      if found.count < foldersShown { found.append(text) }
    }
    return (found, all)
  }

  /// Tuples, bytes of a value, and beginnings of keys that a brief answer shows. Chosen here.
  private static let (briefTuples, briefBytes, foldersShown) = (1_000, 1_024, 12)

  private static func tupleWatch(_ node: GossipNode) -> ControlRequest {
    var request = ControlRequest.ofBytes("tuple-watch", usage: TupleScope.usage) { call, answer in
      let isBrief = call.words.first?.elementsEqual("brief".utf8) == true
      let (scope, renewals) = try TupleScope.read(Array(call.words.dropFirst(isBrief ? 1 : 0)))
      var count = 0
      for await news in await node.tuples.watch(scope, renewals: renewals) {
        switch news {
        case .present(let tuple):
          count += 1
          if isBrief { continue }
          try await answer.send { $0.object { TupleReport.fields(of: tuple, &$0) } }
        case .upToDate: try await end(answer) { [count] in $0.field("count", count) }
        case .changed(let change):
          let at = MonotonicClock.now().nanoseconds
          try await answer.send {
            TupleReport.change(change, at: at, valueLimit: isBrief ? briefBytes : .max, &$0)
          }
        }
        // The next change is read when the client has room for it. Until then, changes of one key are merged at
        // their source.
        try await answer.room()
      }
    }
    request.isLong = true
    return request
  }

  private static func tupleCount(_ node: GossipNode) -> ControlRequest {
    ControlRequest(name: "tuple-count", usage: "tuple-count") { words, answer in
      try check(words, of: "tuple-count")
      let count = await node.tuples.count
      let store = await node.statistics.tupleStore
      try await end(answer) { object in
        object.field("count", count)
        if let store { object.field("store") { TupleReport.fields(of: store, &$0) } }
      }
    }
  }

  /// Waits while the cluster's tuples are arriving, and refuses the request when that lasts too long.
  static func awaitWholeMap(_ node: GossipNode, for purpose: String) async throws {
    let end = ContinuousClock.now + syncWait
    while let progress = await node.tupleProgress,
      progress.present < progress.expected || ContinuousClock.now < end
    {
      guard ContinuousClock.now < end else {
        throw ControlFailure(
          "the agent has \(progress.present) of \(progress.expected) tuples, too few to \(purpose): wait until "
            + "'grapevine health' succeeds")
      }
      try await Task.sleep(for: .milliseconds(10))
    }
    guard await node.awaitsContacts else { return }
    throw ControlFailure(
      "the agent waits for its contacts, which may have tuples, so it cannot \(purpose): wait until 'grapevine health' succeeds"
    )
  }

  /// The longest wait for the tuples. Chosen here: a full map of 64 MiB arrives sooner on a local network.
  private static var syncWait: Duration { .seconds(3) }

  /// Sends the last line; in a watch, the line after the present tuples.
  static func end(_ answer: ControlAnswer, _ fields: (inout JSONWriter) -> Void) async throws {
    try await answer.post { writer in
      writer.object { object in
        object.field("end", true)
        fields(&object)
        object.field("at", MonotonicClock.now().nanoseconds)
      }
    }
  }

  /// Answers with an error that programs can distinguish from others, when the body throws one.
  static func reporting(
    _ answer: ControlAnswer, _ node: GossipNode, _ body: () async throws -> Void
  ) async throws {
    do {
      try await body()
    } catch let error as TupleError {
      let removals = error == .full ? await node.tuples.removals : nil
      try await answer.post { TupleReport.error(error, &$0, removals: removals) }
    } catch let error as TupleStoreError {
      try await answer.post { TupleReport.error(error, &$0) }
    }
  }
}
