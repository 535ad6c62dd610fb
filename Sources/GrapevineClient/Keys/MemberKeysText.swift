// The keys of all members, for people.

import GrapevineControl
import GrapevineConsole

/// The text of `grapevine keys --all`.
enum MemberKeysText {
  /// Returns a table of members and their keys, and the exit code; standard error names the members that lack
  /// a key they should have.
  static func result(
    _ end: JSONValue, _ members: [JSONValue], of change: KeysChange
  ) -> (output: String?, code: Int32) {
    let isDone = end["done"] == .bool(true)
    let missing = names(end["missing"])
    if !missing.isEmpty { warn("\(complaint(change, isDone: isDone)): \(missing.joined(separator: ", "))") }
    let away = names(end["away"])
    if isDone, !away.isEmpty, let advice = advice(change) {
      warn("\(advice): \(away.joined(separator: ", "))")
    }
    return (table(members), missing.isEmpty ? ExitCode.success : ExitCode.broken)
  }

  private static func names(_ value: JSONValue?) -> [String] {
    guard case .array(let names)? = value else { return [] }
    return names.compactMap(\.text).map(Terminal.printable)
  }

  private static func warn(_ text: String) { Standard.error("grapevine keys: \(text)\n") }

  /// Returns advice about members that are away; nil when nothing changes for them.
  private static func advice(_ change: KeysChange) -> String? {
    switch change {
    case .install: "these members are offline: copy the new key into their files before you use it"
    case .use, .retire: "these members are offline, and can rejoin only with the new key in their files"
    case .list: "these members are offline, and may have other keys: check their files before they start"
    case .keep, .policy: nil
    }
  }

  private static func complaint(_ change: KeysChange, isDone: Bool) -> String {
    switch change {
    case .use(let id) where !isDone:
      "nothing was changed, because these members are missing \(id) or do not respond"
    case .retire(let id) where !isDone:
      "nothing was changed, because these members encrypt with \(id) or do not respond"
    case .retire(let id): "these members may still have \(id)"
    case .use(let id): "these members do not encrypt with \(id)"
    case .list, .install, .keep, .policy: "these members are missing a key or do not respond"
    }
  }

  private static func table(_ members: [JSONValue]) -> String {
    let columns = TextColumns(
      header: ["MEMBER", "ENCRYPTS", "ALSO DECRYPTS", "STEP"], widths: [64, 8, 72, 14])
    return columns.text(
      members.map { member in
        let name = Terminal.printable(member["name"]?.text ?? member["address"]?.text ?? "?")
        guard let state = KeysState(member) else {
          return [name, "?", Terminal.printable(member["fault"]?.text ?? ""), ""]
        }
        let others = state.names.filter { $0 != state.sealing }
        return [name, state.sealing, others.joined(separator: " "), Terminal.printable(state.policy ?? "")]
      })
  }
}
