// How a node and the search for its contacts work together.

import GrapevineCore
import GrapevineTransport

extension Notice.Kind {
  /// The DNS name of a seed does not resolve to an address yet. `name` contains the reason.
  ///
  /// This is normal while the seed is starting, because the lookup is retried until this member has joined.
  /// Otherwise check the name and your DNS records.
  public static let contactUnknown: Notice.Kind = Notice.Kind("contactUnknown") { notice in
    "\(notice.label); the lookup is retried until this member has joined"
  }

  /// Discovery on the local network found no member of the cluster, so this member bootstrapped a new
  /// cluster.
  ///
  /// This is normal for the first member. If other members are running, check that they use the same cluster
  /// name and that the network passes multicast.
  public static let foundedAlone: Notice.Kind = Notice.Kind("foundedAlone") { _ in
    "no member of this cluster was found on the local network, so this member bootstrapped a new cluster"
  }
}

extension GossipNode {
  /// The search for written contacts.
  ///
  /// - Throws: `AddressError` when none of them can be one, and `TransportError` when the local network cannot be asked.
  func contactSearch(_ addresses: [String]) throws -> ContactSearch {
    var (fixed, names): ([Endpoint], [String]) = ([], [])
    var local: LocalFinder?
    var failure: AddressError?
    let wake: @Sendable () -> Void = { [weak loop] in loop?.wake() }
    for address in addresses {
      if isConfined, seat == nil { try NetworkExposure.check(address, as: .seed) }
      do {
        if address == LocalFinder.name {
          local = try local ?? localFinder(wake)
        } else if let endpoint = try contact(at: address) {
          guard endpoint.isUsable else { throw AddressError.unreachable(text: address) }
          fixed.append(endpoint)
        } else {
          names.append(address)
        }
      } catch let error as AddressError {
        failure = error
      }
    }
    if fixed.isEmpty, names.isEmpty, local == nil, let failure { throw failure }
    return ContactSearch(fixed: fixed, names: names, local: local, isConfined: isConfined, wake: wake)
  }

  private func localFinder(_ wake: @escaping @Sendable () -> Void) throws -> LocalFinder {
    guard seat == nil else { throw AddressError.otherKind(text: LocalFinder.name) }
    let isEverywhere = localEndpoint.high | localEndpoint.low == 0
    guard localEndpoint.ipv4 != nil || isEverywhere else {
      throw AddressError.unresolved(
        text: LocalFinder.name, host: LocalFinder.name,
        reason: "members find each other over IPv4 only, and this node is bound to an IPv6 address")
    }
    return try LocalFinder(
      clusterName: client.driver.node.configuration.clusterName,
      otherName: client.driver.node.configuration.otherClusterName, bound: localEndpoint, wake: wake)
  }
}

extension NodeClient {
  /// Updates the node with the contacts that were found since the last step.
  func followContacts() {
    guard let search else { return }
    let now = MonotonicClock.now()
    let isJoining = driver.node.lifecycle == .joining
    let neighbours = driver.node.neighbourCount
    let isSettled = neighbours > 0 && driver.node.isReady
    search.setMemberCount(isJoining ? 0 : max(driver.node.memberCounts.alive, neighbours + 1))
    if let contacts = search.advance(now: now, isJoining ? .joining : isSettled ? .linked : .alone) {
      driver.node.replaceContacts(contacts, now: now)
    }
    if isJoining, search.exposure != nil { return driver.leave() }
    driver.node.setContactNames(search.addresses)
    for failure in search.takeFailures() {
      notices.send(Notice(.contactUnknown, name: failure.description))
    }
    if let foundsAt = search.foundsAt, now >= foundsAt {
      driver.foundCluster(now: now)
      notices.send(Notice(.foundedAlone))
    }
  }
}
