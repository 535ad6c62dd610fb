// The failures that other members report in the response to `links` (control-socket.md).

/// Finds failed members that an agent does not know: they failed before it started.
package struct ReportedFailures: Sendable {
  /// A member that has failed and has not returned.
  package struct Failure: Sendable {
    package let id: String
    package let name: String
    /// The time of the failure, in milliseconds since 1970.
    package let failed: UInt64
  }

  /// Milliseconds after which news of a member has reached every agent. Chosen here: as `SETTLED` of the web page.
  private static let settled: UInt64 = 10_000

  private var failures: [String: Failure] = [:]
  /// The time of the response, in milliseconds since 1970.
  package private(set) var time: UInt64 = 0
  /// The number of members that answered.
  package private(set) var answers: UInt64 = 0

  package init() {}

  /// Adds a line of the response.
  package mutating func add(_ line: JSONValue) {
    if line["end"]?.truth == true { time = line["time"]?.count ?? 0 }
    if line["id"] != nil { answers += 1 }
    guard case .array(let list)? = line["failures"] else { return }
    for item in list where item["returned"] == nil {
      guard let id = item["id"]?.text, let failed = item["failed"]?.count,
        failed < failures[id]?.failed ?? .max
      else { continue }
      failures[id] = Failure(id: id, name: item["name"]?.text ?? id, failed: failed)
    }
  }

  /// Whether any reported member is unknown, however recent its failure is.
  package func hasUnknown(isKnown: (_ id: String) -> Bool) -> Bool { !failures.keys.allSatisfy(isKnown) }

  /// Returns the settled failures of unknown members, sorted by name.
  package func unknown(isKnown: (_ id: String) -> Bool) -> [Failure] {
    failures.values.filter { time - min(time, $0.failed) > Self.settled && !isKnown($0.id) }
      .sorted { NaturalOrder.isBefore($0.name, $1.name) }
  }
}
