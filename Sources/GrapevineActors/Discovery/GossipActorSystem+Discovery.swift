// Finding the actors that are published under a name.

public import Distributed
import Grapevine

extension GossipActorSystem {
  /// Returns the live actors of a name and a type, nearest first: local ones, then by expected round trip.
  ///
  /// The stub of a `@Resolvable` protocol, such as `$Greeter`, matches all actors of the name.
  public func lookUp<Act: DistributedActor>(_ type: Act.Type, as name: String) async -> [Act]
  where Act.ActorSystem == GossipActorSystem {
    guard await node.lifecycle != .destroyed else { return [] }
    let query = ActorQuery<Act>(system: self, name: name)
    let tuples: [Tuple] = await node.tuples.all(prefix: query.prefix)
    let ids: [GossipActorID] = tuples.compactMap(query.id)
    if ids.isEmpty { tuples.forEach(query.reportOtherType) }
    return await query.nearestFirst(ids)
  }

  /// Returns the live actors of a name and a type, nearest first, and then each one that is published.
  public func actors<Act: DistributedActor>(_ type: Act.Type, as name: String) -> PublishedActors<Act>
  where Act.ActorSystem == GossipActorSystem {
    PublishedActors(query: ActorQuery(system: self, name: name))
  }

  /// Returns the live actors of a name and a type as `lookUp` does, and again whenever one appears or disappears.
  public func listings<Act: DistributedActor>(of type: Act.Type, as name: String) -> ActorListings<Act>
  where Act.ActorSystem == GossipActorSystem {
    ActorListings(query: ActorQuery(system: self, name: name))
  }
}

/// Selects the publications of one name and type.
struct ActorQuery<Act: DistributedActor>: Sendable where Act.ActorSystem == GossipActorSystem {
  let system: GossipActorSystem
  let name: String
  /// Nil for a stub: only an actor's own program knows which protocols it conforms to.
  private let typeName = Act.self is any _DistributedActorStub.Type ? nil : Publication.typeName(Act.self)

  init(system: GossipActorSystem, name: String) { (self.system, self.name) = (system, name) }

  var prefix: TupleKey { Publication.prefix(of: name) }

  /// Returns the actor of a tuple; nil when it has another type, a longer name, or is no publication.
  func id(of tuple: Tuple) -> GossipActorID? {
    guard let publication = try? tuple.decoded(as: Publication.self),
      typeName ?? publication.type == publication.type
    else { return nil }
    return tuple.name == Publication.key(of: publication.id, name: name) ? publication.id : nil
  }

  /// Gives a notice if a tuple publishes an actor of this name and another type.
  func reportOtherType(_ tuple: Tuple) {
    guard let typeName, let publication = try? tuple.decoded(as: Publication.self),
      publication.type != typeName,
      tuple.name == Publication.key(of: publication.id, name: name)
    else { return }
    system.notices.report(
      .actorsOfOtherType,
      name: "\"\(name)\" is \(publication.type.prefix(200).debugDescription), and not \(typeName)",
      to: system.node)
  }

  func resolve(_ id: GossipActorID) -> Act? { try? Act.resolve(id: id, using: system) }

  func nearestFirst(_ ids: [GossipActorID]) async -> [Act] {
    let times = await system.node.roundTrips(to: Set(ids.map(\.run)))
    return ids.sorted { times[$0.run] ?? .max < times[$1.run] ?? .max }.compactMap(resolve)
  }

  func watch() async -> TupleWatch.Iterator {
    await system.node.tuples.watch(.prefix(prefix)).makeAsyncIterator()
  }
}

/// The actors of a name, one by one as they appear. The sequence ends when the node leaves or the task is cancelled.
///
/// An actor appears again when its member was wrongly declared failed.
public struct PublishedActors<Act: DistributedActor>: AsyncSequence, Sendable
where Act.ActorSystem == GossipActorSystem {
  let query: ActorQuery<Act>

  /// Creates an iterator, which begins with the actors that are published at its first use.
  public func makeAsyncIterator() -> Iterator { Iterator(query: query) }

  /// Waits for actors.
  public struct Iterator: AsyncIteratorProtocol {
    let query: ActorQuery<Act>
    var news: TupleWatch.Iterator?
    var present: [Tuple] = []
    /// The actors to return, last first.
    var ready: [Act] = []
    var hasFound: Bool = false

    /// Returns the next actor; nil when the node has left or the task is cancelled.
    public mutating func next() async -> Act? {
      if news == nil { news = await query.watch() }
      while ready.isEmpty, let news = await news?.next() { await handle(news) }
      return ready.popLast()
    }

    private mutating func handle(_ news: TupleNews) async {
      switch news {
      case .present(let tuple): present.append(tuple)
      case .upToDate:
        ready = await query.nearestFirst(present.compactMap(query.id)).reversed()
        if ready.isEmpty { present.forEach(query.reportOtherType) }
        present = []
      case .changed(let change):
        if let actor = query.id(of: change.tuple).flatMap(query.resolve) { ready = [actor] }
        if ready.isEmpty, !hasFound { query.reportOtherType(change.tuple) }
      }
      hasFound = hasFound || !ready.isEmpty
    }
  }
}

/// All live actors of a name, whenever they change. The sequence ends when the node leaves or the task is cancelled.
///
/// The first listing is returned at once and may be empty. A slow reader receives the current listing, not
/// the ones in between.
public struct ActorListings<Act: DistributedActor>: AsyncSequence, Sendable
where Act.ActorSystem == GossipActorSystem {
  let query: ActorQuery<Act>

  /// Creates an iterator.
  public func makeAsyncIterator() -> Iterator { Iterator(query: query) }

  /// Waits for changes.
  public struct Iterator: AsyncIteratorProtocol {
    let query: ActorQuery<Act>
    var news: TupleWatch.Iterator?
    var listing: Listing<Act> = Listing()

    /// Returns the next listing; nil when the node has left or the task is cancelled.
    public mutating func next() async -> [Act]? {
      if news == nil { news = await query.watch() }
      while let first = await news?.next() {
        listing.apply(first, query)
        while let queued = news?.takeQueued() { listing.apply(queued, query) }
        if let actors = await listing.takeChanged(query) { return actors }
      }
      return nil
    }
  }
}
