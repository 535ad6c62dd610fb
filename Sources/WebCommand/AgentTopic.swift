// The requests to the agent, and how often they are made.

import GrapevineCore

/// A request that is repeated, or stays open.
enum AgentTopic: CaseIterable {
  case changes, messages, tuples, log
  case state, counters, links, members

  /// The line of the request.
  var line: String {
    switch self {
    case .changes: "watch"
    case .messages: "listen brief"
    case .tuples: "tuple-watch brief"
    case .log: "events info"
    case .state: "info"
    case .counters: "counters"
    case .links: "links"
    case .members: "members"
    }
  }

  /// Whether the response is a stream that lasts until the connection is closed.
  var isLasting: Bool {
    switch self {
    case .changes, .messages, .tuples, .log: true
    case .state, .counters, .links, .members: false
    }
  }

  /// Returns the interval between requests; nil when none is needed. Chosen here: the resolution of the
  /// page's charts.
  ///
  /// Without a page, only the next page's initial data is requested, which costs the cluster nothing.
  func pause(isWatched: Bool) -> Nanoseconds? {
    switch self {
    // Messages too: a page that is opened later begins with the last ones.
    case .changes, .messages: 1_000_000_000
    // For round trips and forgotten members, which no event reports.
    case .members: isWatched ? 30_000_000_000 : nil
    // Together, so that an idle page wakes once for both.
    case .counters: isWatched ? 2_000_000_000 : 10_000_000_000
    case .state where isWatched: 2_000_000_000
    case .tuples, .log, .links: isWatched ? 1_000_000_000 : nil
    case .state: nil
    }
  }
}
