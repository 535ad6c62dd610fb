// The contacts of a node that was given names: each is looked up periodically, since a name may get its address late,
// and may move.
//
// Looking up blocks, for seconds if a name server is silent. So each look-up has a thread, which ends with it. Everything
// else happens on the node's thread.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// Finds the endpoints of written contacts. Used on the node's thread only.
final class ContactSearch: @unchecked Sendable {
  /// Finds the endpoints of a name; may block.
  typealias LookUp = @Sendable (String) throws(AddressError) -> [Endpoint]

  /// How a node stands, which says how urgent its contacts are.
  enum Standing: Equatable {
    case joining
    /// A member without neighbours, or one that is not ready: the others may be elsewhere.
    case alone
    case linked
  }

  /// A contact that must be looked up.
  private struct Name {
    let text: String
    let answer = Answer()
    var endpoints: [Endpoint] = []
    var failure: AddressError?
    /// When the last look-up ended.
    var askedAt: Instant?
    var isAsking = false
  }

  /// The result of a look-up, passed from its thread to the node's.
  private final class Answer: Sendable {
    let result = Mutex<Result<[Endpoint], AddressError>?>(nil)
  }

  private let fixed: [Endpoint]
  @exclusivity(unchecked) private var names: [Name]
  private let local: LocalFinder?
  private let isConfined: Bool
  /// The error of a name that leads to another machine, for a node without a key.
  @exclusivity(unchecked) private(set) var exposure: NetworkExposure?
  private let lookUp: LookUp
  private let wake: @Sendable () -> Void
  private var standing = Standing.joining
  private var contacts: [Endpoint] = []
  /// The addresses of each name; none until it is resolved.
  @exclusivity(unchecked) private(set) var addresses: [[Endpoint]]
  /// When the search began.
  private var startedAt: Instant?
  /// Whether an answer has come that `contacts` does not have, or the search begins.
  private var hasAnswers = true
  /// Errors of names without an address that were not reported yet.
  @exclusivity(unchecked) private var untold: [AddressError] = []

  /// Creates a search.
  ///
  /// - Parameters:
  ///   - fixed: Contacts that need no search.
  ///   - names: Contacts that have names.
  ///   - local: The search on the local network; nil for none.
  ///   - isConfined: Whether the node has no key, so that a name must resolve to loopback.
  ///   - wake: Makes the node's thread call `advance`.
  init(
    fixed: [Endpoint], names: [String], local: LocalFinder? = nil, isConfined: Bool = false,
    wake: @escaping @Sendable () -> Void,
    lookUp: @escaping LookUp = { text throws(AddressError) in try Endpoint.resolve(text) }
  ) {
    // Newcomers with the same list do not all ask the same member first.
    self.fixed = fixed.shuffled()
    self.names = names.map { Name(text: $0) }
    addresses = names.map { _ in [] }
    (self.local, self.isConfined) = (local, isConfined)
    self.wake = wake
    self.lookUp = lookUp
  }

  /// Takes the answers that came, and looks up the names that are due.
  ///
  /// - Returns: The contacts, when they have changed since the last call.
  func advance(now: Instant, _ standing: Standing) -> [Endpoint]? {
    self.standing = standing
    if startedAt == nil { startedAt = now }
    for index in names.indices {
      take(index, now: now)
      if now >= due(names[index]) { ask(index, now: now) }
    }
    guard hasAnswers || local != nil else { return nil }
    hasAnswers = false
    var present = fixed
    for endpoint in names.flatMap(\.endpoints) + (local?.found ?? []) where !present.contains(endpoint) {
      present.append(endpoint)
    }
    guard Set(present) != Set(contacts) else { return nil }
    contacts = present
    return present
  }

  /// When to call `advance` at the latest.
  var deadline: Instant { names.reduce(foundsAt ?? .never) { min($0, due($1)) } }

  /// When to found a cluster if no member is found before; nil when the node was given other contacts.
  var foundsAt: Instant? {
    standing == .joining && fixed.isEmpty && names.isEmpty ? local?.foundsAt : nil
  }

  /// Says how many members the node knows, itself among them; 0 while it joins.
  func setMemberCount(_ count: @autoclosure () -> Int) { local?.setMemberCount(count()) }

  /// Why there is no contact at all; nil when there is one.
  var failure: AddressError? {
    guard contacts.isEmpty else { return nil }
    if let failure = names.compactMap(\.failure).first { return failure }
    return names.first.map { name in
      let host = name.text.split(separator: ":").first { $0 != "srv" }.map(String.init) ?? name.text
      return .unresolved(text: name.text, host: host, reason: "the name server has not answered yet")
    }
  }

  /// The contacts for people: their endpoints, and the names that have none.
  var labels: [String] { contacts.map(\.text) + names.filter(\.endpoints.isEmpty).map(\.text) }

  /// Takes why names have no address: of each name once.
  func takeFailures() -> [AddressError] {
    defer { untold = [] }
    return untold
  }
}

// Looking up.
extension ContactSearch {
  /// Returns the time from a look-up of a name to the next. Chosen here: soon enough for containers that start together; and then
  /// as often as name servers let an answer be kept. Their lists differ most while a cluster is young.
  private func pause(after lookUp: Instant) -> Nanoseconds {
    switch standing {
    case .joining: 1_000_000_000
    case .alone: 5_000_000_000
    case .linked: min(60_000_000_000, max(5_000_000_000, lookUp.since(startedAt ?? lookUp) / 4))
    }
  }

  private func due(_ name: Name) -> Instant {
    guard !name.isAsking else { return .never }
    return name.askedAt.map { $0 + pause(after: $0) } ?? Instant()
  }

  private func ask(_ index: Int, now: Instant) {
    names[index].isAsking = true
    let (text, answer, lookUp, wake) = (names[index].text, names[index].answer, lookUp, wake)
    // The stack has room for modules of the name service, and for the longest answer of a name server.
    let error = startThread(name: "grapevine-names", stackBytes: 1 << 20) {
      let result: Result<[Endpoint], AddressError>
      do throws(AddressError) {
        result = .success(try lookUp(text))
      } catch {
        result = .failure(error)
      }
      answer.result.withLock { $0 = result }
      wake()
    }
    guard error != 0 else { return }
    (names[index].isAsking, names[index].askedAt) = (false, now)
  }

  /// Takes the answer of a look-up, if it came. A name that has no address any more keeps the ones it had.
  private func take(_ index: Int, now: Instant) {
    guard let result = names[index].answer.result.withLock({ $0.take() }) else { return }
    (names[index].isAsking, names[index].askedAt) = (false, now)
    hasAnswers = true
    switch result {
    case .success(let endpoints):
      if isConfined, let endpoint = endpoints.mostLocal {
        do { try NetworkExposure.check(endpoint, as: .seed) } catch {
          exposure = error
          return
        }
      }
      // The order of SRV records has a meaning, that of addresses has none between members.
      let isService = (try? Endpoint.isService(names[index].text)) == true
      names[index].endpoints = isService ? endpoints : endpoints.shuffled()
      addresses[index] = endpoints
    case .failure(let failure):
      if names[index].failure == nil, names[index].endpoints.isEmpty { untold.append(failure) }
      names[index].failure = failure
    }
  }
}
