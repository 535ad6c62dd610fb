// How a failure was noticed: who missed the member first, and when the others knew.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// A request for the failures that all members saw. The agent asks the members for them.
final class TopFailures {
  /// How one member saw the failure of another one, in milliseconds since 1970.
  struct Account: Equatable {
    /// The id of the member that saw it.
    var viewer: String
    var suspected: UInt64?
    var failed: UInt64
  }

  /// The longest line, of a member with many links. Chosen here: as for the web page.
  private static let lineLimit = 1 << 20

  private let connection: ControlConnection
  /// The accounts by the id of the failed member.
  private(set) var accounts: [String: [Account]] = [:]
  private(set) var reported = ReportedFailures()

  init(path: String) throws(ControlFailure) {
    connection = try ControlConnection(
      path: path, request: "links", lineLimit: Self.lineLimit, patience: TopRound.connectionPatience)
  }

  var descriptor: Int32 { connection.descriptor }

  /// Reads without blocking; returns whether the response is complete.
  func read() -> Bool {
    !connection.takeReady { line in
      guard let value = try? JSONReader.read(line) else { return }
      reported.add(value)
      guard let viewer = value["id"]?.text, case .array(let failures)? = value["failures"] else { return }
      for failure in failures where failure["returned"] == nil {
        guard let id = failure["id"]?.text, let failed = failure["failed"]?.count else { continue }
        accounts[id, default: []].append(
          Account(viewer: viewer, suspected: failure["suspected"]?.count, failed: failed))
      }
    }
  }

  /// Accounts of the same failure are this close together, in milliseconds. Chosen here: as for the web page.
  private static let same: UInt64 = 60_000

  /// Returns a sentence about the latest failure of a member; nil without accounts.
  static func story(_ accounts: [Account], name: (_ id: String) -> String) -> String? {
    guard let last = accounts.map(\.failed).max() else { return nil }
    let latest = accounts.filter { $0.failed + same > last }
    func start(_ account: Account) -> UInt64 { min(account.suspected ?? account.failed, account.failed) }
    guard let first = latest.min(by: { (start($0), $0.viewer) < (start($1), $1.viewer) }) else { return nil }
    let seconds = Fixed.text(Double(last - start(first)) / 1_000, decimals: 1)
    return "\(name(first.viewer)) got no response from it at \(WallClock.text(start(first))). \(seconds) "
      + "s later, \(counted(latest.count, "member")) had declared it failed."
  }
}
