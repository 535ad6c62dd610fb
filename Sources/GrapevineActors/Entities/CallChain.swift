// The entities whose running calls wait for the present task.
//
// An entity that moves takes no new calls, and waits for its running ones. Those may wait for calls to it, or to another entity
// that moves. So a call whose chain has an ending entity may still join the running calls of an old instance. That prevents
// deadlocks. The move still ends: no new chain enters an ending entity, and each chain may join it only a few times.

import Grapevine
import Synchronization

/// The entities that a call has passed through, first to last. It travels with each remote call.
struct CallChain {
  struct Link {
    let kind: String
    let key: KeyMark
    /// How often the chain has joined the entity's old instance.
    fileprivate var joins: UInt8 = 0
  }

  private(set) var links: [Link] = []

  /// The chain of the call that the present task runs.
  static var current: CallChain { ChainScope.current?.chain ?? CallChain() }

  /// The most links; beyond it, the first ones go. Chosen here.
  static var limit: Int { 32 }

  /// How often a chain may join one old instance. Chosen here. A task that nobody waits for inherits its creator's chain, so
  /// without a limit, calls that each start the next one would keep the instance for ever.
  private static var joinLimit: UInt8 { 8 }

  var isEmpty: Bool { links.isEmpty }

  /// Returns the chain of a call that runs on an entity.
  consuming func entering(_ entity: EntityAddress) -> CallChain {
    let index: Int = place(of: Link(kind: entity.kind, key: KeyMark(entity.key)))
    links[index].joins = 0
    return self
  }

  /// Returns the chain of a call that joins the old instance of an entity; nil when it has done so too often.
  consuming func joining(_ entity: EntityAddress) -> CallChain? {
    let index: Int = place(of: Link(kind: entity.kind, key: KeyMark(entity.key)))
    guard links[index].joins < Self.joinLimit else { return nil }
    links[index].joins += 1
    return self
  }

  /// Returns the index of an entity's link, which it appends if need be.
  fileprivate mutating func place(of link: Link) -> Int {
    if let index = links.firstIndex(where: { $0.key == link.key && $0.kind == link.kind }) { return index }
    if links.count == Self.limit { links.removeFirst() }
    links.append(link)
    return links.count - 1
  }
}

/// The chain of one call, start or stop, while that runs. Tasks that it creates inherit the scope, and may outlive it.
final class ChainScope: Sendable {
  @TaskLocal fileprivate static var current: ChainScope?

  private let state: Mutex<CallChain>

  init(_ chain: CallChain) { state = Mutex(chain) }

  fileprivate var chain: CallChain { state.withLock { $0 } }

  /// Adds the chain of another call that waits for this work.
  func add(_ other: CallChain) { state.withLock { for link in other.links { _ = $0.place(of: link) } } }

  /// Runs the work. Afterwards the chain is empty, since nothing waits for the tasks that remain.
  nonisolated(nonsending) func run<Result>(_ work: nonisolated(nonsending) () async throws -> Result)
    async rethrows -> Result
  {
    defer { state.withLock { $0 = CallChain() } }
    return try await Self.$current.withValue(self) { try await work() }
  }
}

extension CallChain {
  /// Reads a chain, after its mark.
  init(from message: inout MessageReader) throws(MalformedMessage) {
    let count: Int = Int(try message.read(UInt8.self))
    guard count <= Self.limit else { throw MalformedMessage() }
    for _ in 0..<count {
      let (kind, mark): (String, UInt32) = try (message.readText(), message.read(UInt32.self))
      links.append(Link(kind: kind, key: KeyMark(rawValue: mark), joins: try message.read(UInt8.self)))
    }
  }

  /// Appends the chain to a call, after its values.
  func write(to message: inout MessageWriter) {
    guard !isEmpty else { return }
    message.write(MessageWriter.chainMark)
    message.write(UInt8(links.count))
    for link in links {
      message.write(link.kind)
      message.write(link.key.rawValue)
      message.write(link.joins)
    }
  }
}
