// The control socket's requests that list and watch tuples. They read the map in pieces, at the client's pace.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore
import GrapevineTransport

extension ControlRequest {
  /// The memory of the tuples that are read at once. Chosen here: as much as a socket accepts.
  private static let pieceBytes: Int = 64 << 10
  /// Tuples, and bytes of a value, that a brief answer shows. Chosen here.
  private static let (briefTuples, briefBytes): (Int, Int) = (1_000, 1_024)

  static func tupleList(_ node: GossipNode) -> ControlRequest {
    let usage = "tuple-list [PREFIX [keys|brief]]"
    var request = ControlRequest.ofBytes("tuple-list", usage: usage, isLong: true) { call, answer in
      let onlyKeys = call.words.count == 2 && call.words[1].elementsEqual("keys".utf8)
      let isBrief = call.words.count == 2 && call.words[1].elementsEqual("brief".utf8)
      guard call.words.count < 2 || onlyKeys || isBrief else {
        throw ControlFailure("found \(quoted(call.words[1])) after the prefix; usage: \(usage)")
      }
      let state: ReadState = try await node.tupleReadState()
      let prefix: [UInt8] = call.words.first ?? []
      let pieces = TuplePieces(of: node, .prefix(TupleKey(prefix)), .tuples(renewals: false), follows: false)
      var (count, folders, isLevel): (Int, KeyFolders, Bool) = (0, KeyFolders(behind: prefix.count), false)
      while !isLevel {
        let piece: TuplePieces.Piece = await pieces.next(bytes: pieceBytes)
        isLevel = piece.isLevel
        try await answer.send { writer in
          for case .present(let record) in piece.steps {
            count += 1
            if isBrief { folders.add(record.tuple.key) }
            guard !isBrief || count <= briefTuples else { continue }
            let hasValue: Bool = !onlyKeys && (!isBrief || record.tuple.value.count <= briefBytes)
            writer.object { TupleReport.fields(of: record.tuple, hasValue: hasValue, &$0) }
          }
        }
      }
      try await answer.room()
      try await end(answer) {
        $0.field("count", count)
        $0.fields(of: state)
        guard isBrief else { return }
        $0.field("folders", list: folders.names)
        $0.field("folderCount", folders.count)
      }
    }
    request.mayPause = true
    return request
  }

  static func tupleWatch(_ node: GossipNode) -> ControlRequest {
    var request = ControlRequest.ofBytes("tuple-watch", usage: TupleScope.usage, isLong: true) {
      call, answer in
      let isBrief = call.words.first?.elementsEqual("brief".utf8) == true
      let (scope, renewals) = try TupleScope.read(Array(call.words.dropFirst(isBrief ? 1 : 0)))
      var (pieces, count): (TuplePieces, Int) = (TuplePieces(of: node, scope, .tuples(renewals: renewals)), 0)
      let state: ReadState = try await node.tupleReadState()
      // Whether the client's state will be whole, and whether the client learns that.
      var isReady: Bool = state.isReady
      var isAnnounced: Bool = isReady
      while true {
        // The next changes are read when the client has room for them. Until then, those of one key are merged.
        try await answer.room()
        if !isReady { isReady = await node.isReady }
        let piece: TuplePieces.Piece = await pieces.next(bytes: pieceBytes)
        guard !piece.isOverrun else {
          throw ControlFailure("too many keys were removed while this watch was not read: start it again")
        }
        try await answer.send { writer in
          for step in piece.steps {
            write(step, count: &count, isBrief: isBrief, state, to: &writer)
          }
        }
        guard piece.isLevel else { continue }
        guard isReady || isBrief else {
          try await Task.sleep(for: .milliseconds(50))
          continue
        }
        if !isBrief, !exchange(&isAnnounced, with: true) { try await announceReadiness(answer) }
        guard await pieces.awaitChange() else { return }
      }
    }
    (request.isEndless, request.mayPause) = (true, true)
    return request
  }

  /// Writes the line of a watch for a step, and counts the present tuples.
  private static func write(
    _ step: TupleWalk.Step, count: inout Int, isBrief: Bool, _ state: ReadState, to writer: inout JSONWriter
  ) {
    switch step {
    case .present(let record):
      count += 1
      if !isBrief { writer.object { TupleReport.fields(of: record.tuple, &$0) } }
    case .upToDate:
      end(&writer) { [count] in
        $0.field("count", count)
        $0.fields(of: state)
      }
    case .changed(let kind, let record):
      TupleReport.change(
        TupleChange(kind: kind, tuple: record.tuple), at: MonotonicClock.now().nanoseconds,
        valueLimit: isBrief ? briefBytes : .max, &writer)
    }
  }
}

/// The next parts of sorted keys behind a prefix, up to and with a slash: `config/`, `service/`.
struct KeyFolders {
  /// The first ones.
  private(set) var names: [String] = []
  /// How many there are.
  private(set) var count: Int = 0
  private let start: Int
  private var last: ArraySlice<UInt8> = []

  /// The names that are kept. Chosen here.
  private static let shown: Int = 12

  /// Creates an empty list for keys whose prefix has so many bytes.
  init(behind start: Int) { self.start = start }

  mutating func add(_ key: [UInt8]) {
    let rest = key.dropFirst(start)
    guard last.isEmpty || !rest.starts(with: last), let name = rest.firstIndex(where: { $0 != 0x2f }),
      let slash = rest[name...].firstIndex(of: 0x2f)
    else { return }
    last = rest[...slash]
    guard let text = String(validating: last, as: UTF8.self) else { return }
    count += 1
    if names.count < Self.shown { names.append(text) }
  }
}
