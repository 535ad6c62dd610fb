// The changes of keys, and the report after them: the same for a file and for a running agent.

import GrapevineConsole
import GrapevineSecurity

/// An operation on keys.
package enum KeysChange: Equatable, Sendable {
  case list
  case install(file: String)
  case use(KeyID)
  case retire(KeyID)
  case keep(KeyID)
  case policy(PlaintextPolicy?)

  private static let verbs = "list, install, use, retire, keep, policy"

  /// Reads a verb and its argument; no verb means `list`.
  package init(request words: [String]) throws(ControlFailure) {
    let verb = words.first ?? "list"
    let what = words.count > 1 ? words[1] : nil
    guard words.count <= 2 else {
      throw ControlFailure("unexpected argument \(quoted(words[2]))")
    }
    switch verb {
    case "list":
      guard what == nil else { throw ControlFailure("list accepts no arguments") }
      self = .list
    case "install":
      guard let what, !what.isEmpty else { throw ControlFailure("install needs the name of a key file") }
      self = .install(file: what)
    case "use": self = .use(try Self.key(what, verb))
    case "retire": self = .retire(try Self.key(what, verb))
    case "keep": self = .keep(try Self.key(what, verb))
    case "policy":
      guard let what else {
        self = .policy(nil)
        return
      }
      guard let policy = PlaintextPolicy(name: what) else {
        throw ControlFailure(
          "unknown policy step \(quoted(what)); expected one of: "
            + PlaintextPolicy.allCases.map(\.name).joined(separator: ", "))
      }
      self = .policy(policy)
    default: throw ControlFailure("unknown verb \(quoted(verb)); expected one of: \(Self.verbs)")
    }
  }

  private static func key(_ text: String?, _ verb: String) throws(ControlFailure) -> KeyID {
    guard let text, let id = KeyID(text) else {
      // The error does not repeat the word: it may be a key.
      throw ControlFailure("\(verb) needs a key's name, which has 8 hexadecimal digits")
    }
    return id
  }

  /// Returns the arguments of a request to an agent; `path` maps file names.
  package func words(path: (String) -> String) -> [String] {
    switch self {
    case .list: []
    case .install(let file): ["install", path(file)]
    case .use(let id): ["use", id.description]
    case .retire(let id): ["retire", id.description]
    case .keep(let id): ["keep", id.description]
    case .policy(let policy): ["policy"] + (policy.map { [$0.name] } ?? [])
    }
  }

  /// Changes a file of keys, which is there already.
  package func apply(toFile path: String) throws -> KeysState {
    if case .policy = self {
      throw ControlFailure("a file has no policy: pass --plaintext to the agent, or ask one that runs")
    }
    var state = try apply(to: ClusterKeys(file: path))
    state.policy = nil
    return state
  }

  /// Changes the keys of running nodes.
  package func apply(to keys: ClusterKeys) throws -> KeysState {
    switch self {
    case .list: break
    case .install(let file): try keys.install(file: file)
    case .use(let id): try keys.use(id)
    case .retire(let id): try keys.retire(id)
    case .keep(let id): try keys.keepOnly(id)
    case .policy(let policy): if let policy { keys.policy = policy }
    }
    return KeysState(keys)
  }
}

/// The names of the keys, and whether plain datagrams are sent and accepted.
package struct KeysState: Equatable, Sendable {
  package var names: [String]
  package var sealing: String
  /// Nil for a file that no agent uses.
  package var policy: String?
  package var file: String?

  package init(_ keys: ClusterKeys) {
    names = keys.ids.map(\.description)
    sealing = keys.sealing?.description ?? ""
    policy = keys.policy.name
    file = keys.file
  }

  /// Reads an agent's answer; nil when it is none.
  package init?(_ value: JSONValue) {
    guard let sealing = value["seals"]?.text, case .array(let items)? = value["keys"] else { return nil }
    names = items.compactMap(\.text)
    self.sealing = sealing
    policy = value["policy"]?.text
    file = value["file"]?.text
  }

  /// Writes the fields of an object.
  package func write(to object: inout JSONWriter) {
    object.field("keys", list: names)
    object.field("seals", sealing)
    if let policy { object.field("policy", policy) }
    if let file { object.field("file", file) }
  }

  package var json: String {
    var writer = JSONWriter()
    writer.object { write(to: &$0) }
    return String(decoding: writer.bytes, as: UTF8.self)
  }

  package var text: String {
    var text = names.map { "\($0 == sealing ? "*" : " ") \(Terminal.printable($0))\n" }.joined()
    if let policy { text += "\(Terminal.printable(policy))\n" }
    return text
  }
}
