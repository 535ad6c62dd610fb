// The actors of a name, kept up to date from the changes of their tuples.

import Distributed
import Grapevine

/// A list of actors by member. A change costs a constant time; returning the list copies its references.
struct Listing<Act: DistributedActor> where Act.ActorSystem == GossipActorSystem {
  private struct Entry {
    let key: TupleKey
    let id: GossipActorID
    /// The reference to a remote actor. That to a local one would keep it alive.
    let remote: Act?
  }

  private var groups: [MemberID: [Entry]] = [:]
  private var places: [TupleKey: (run: MemberID, index: Int)] = [:]
  /// The keys that have come or gone since the last listing; nil before the first.
  private var changed: Set<TupleKey>?
  /// A publication that did not match.
  private var other: Tuple?

  mutating func apply(_ news: TupleNews, _ query: ActorQuery<Act>) {
    switch news {
    case .upToDate: break
    case .present(let tuple): insert(tuple, query)
    case .changed(let change): if change.isPresent { insert(change.tuple, query) } else { remove(change.key) }
    }
  }

  private mutating func insert(_ tuple: Tuple, _ query: ActorQuery<Act>) {
    guard let id = query.id(of: tuple) else {
      other = tuple
      return
    }
    guard places[tuple.name] == nil else { return }
    let remote: Act? = id.run == query.system.node.identity ? nil : query.resolve(id)
    places[tuple.name] = (id.run, groups[id.run]?.count ?? 0)
    groups[id.run, default: []].append(Entry(key: tuple.name, id: id, remote: remote))
    changed?.formSymmetricDifference([tuple.name])
  }

  private mutating func remove(_ key: TupleKey) {
    guard let (run, index) = places.removeValue(forKey: key), let last = groups[run]?.popLast() else {
      return
    }
    if last.key != key {
      groups[run]?[index] = last
      places[last.key] = (run, index)
    }
    if groups[run]?.isEmpty == true { groups[run] = nil }
    changed?.formSymmetricDifference([key])
  }

  /// Returns the actors, nearest first; nil when they are those of the last call.
  mutating func takeChanged(_ query: ActorQuery<Act>) async -> [Act]? {
    if let other = other.take(), places.isEmpty { query.reportOtherType(other) }
    guard exchange(&changed, with: [])?.isEmpty != true else { return nil }
    let times: [MemberID: Nanoseconds] = await query.system.node.roundTrips(to: Set(groups.keys))
    return groups.sorted { (times[$0.key] ?? .max, $0.key) < (times[$1.key] ?? .max, $1.key) }
      .flatMap { $0.value.compactMap { $0.remote ?? query.resolve($0.id) } }
  }
}

extension Notice.Kind {
  /// A lookup found actors with the requested name, but only of a different type. This happens when you
  /// rename an actor or its module. `name` contains the published name and both types.
  ///
  /// Share a `@Resolvable` protocol between the programs before you rename the actor or its module.
  public static let actorsOfOtherType: Notice.Kind = Notice.Kind("actorsOfOtherType") { notice in
    """
    a lookup found no actor, because the type of \(notice.name ?? ""): share a @Resolvable protocol before \
    you rename an actor or its module
    """
  }
}
