// The command line of `grapevine tuples`, read.

import GrapevineControl
import Grapevine
import GrapevineConsole
import GrapevineCore

/// One call: the request, and the form of the output.
struct TuplesCall: Sendable, Equatable {
  /// Where the value of a tuple is.
  enum Source: Equatable, Sendable {
    case bytes([UInt8])
    case file(String)
    case standardInput
  }

  let verb: TuplesVerb
  let agent: String
  let readiness: Readiness
  var isJSON: Bool
  /// Whether keys are hexadecimal digits.
  var isHex = false
  /// Whether values are left out.
  var onlyKeys = false
  /// The tuple to write, remove or get.
  var write = TupleWrite(key: "")
  var source = Source.bytes([])
  /// The keys to list or watch.
  var scope = TupleScope.everything
  var renewals = false
  /// The file of a backup or an import; `-` for a standard stream.
  var file = ""
  /// Whether that may replace another one.
  var replaces = false
  /// Whether nothing is written.
  var isTrial = false
  /// The program that holds the tuple, and its arguments.
  var command: [String] = []
  /// The check that takes the place of that program.
  var check: HealthCheck?

  /// The longest value that any configuration allows; see `TupleRules.valueLimit`.
  static let valueLimit = 1 << 24 - 1

  init(_ verb: TuplesVerb, _ arguments: Arguments) throws(UsageError) {
    self.verb = verb
    agent = arguments.text("--agent")
    readiness = Readiness(arguments)
    isJSON = arguments.has("--json")
    isHex = arguments.has("--hex")
    switch verb {
    case .count: break
    case .backup, .restore, .import: file = try path(arguments.operand ?? "")
    case .get, .remove, .put, .hold: write.key = try key(arguments.operand ?? "", "KEY")
    case .list, .watch:
      if let prefix = arguments.operand { scope = .prefix(try key(prefix, "PREFIX")) }
    }
    if verb == .put || verb == .hold {
      // A script passes an empty key when its variable is not set. Reading and removing such a key stays possible.
      guard !write.key.bytes.isEmpty else { throw verb.table.failure("KEY is empty") }
      write.lifetime = try lifetime(arguments)
      source = try source(arguments)
      command = Array(arguments.operands.dropFirst(2))
    }
    if verb == .hold { check = try HealthCheck(arguments, of: verb.table) }
    if verb == .put || verb == .remove {
      write.condition = try condition(arguments)
      write.acknowledgement = arguments.has("--no-wait") ? .taken : .stored
    }
    onlyKeys = arguments.has("--keys")
    renewals = arguments.has("--renewals")
    replaces = arguments.has("--force")
    isTrial = arguments.has("--dry-run")
    if arguments.has("--key") {
      guard arguments.operands.isEmpty else {
        throw verb.table.failure("PREFIX and --key cannot be combined")
      }
      scope = .key(try key(arguments.text("--key"), "--key"))
    }
  }

  /// The line to send, and the value that follows it.
  func request() throws(ControlFailure) -> (line: String, value: [UInt8]) {
    let key = ControlLine.escaped(write.key.bytes)
    switch verb {
    case .get: return ("tuple-get \(key)", [])
    case .put, .hold:
      let value = try value()
      var write = write
      write.length = value.count
      return (write.putLine, value)
    case .remove: return (write.removeLine, [])
    case .list:
      var line = "tuple-list"
      if case .prefix(let prefix) = scope {
        line += " " + ControlLine.escaped(prefix.bytes)
      } else if onlyKeys {
        line += " %"
      }
      return (onlyKeys ? line + " keys" : line, [])
    case .watch: return (scope.line(renewals: renewals), [])
    case .count: return ("tuple-count", [])
    case .backup: return ("tuple-backup \(ControlLine.escaped(file))" + (replaces ? " replace" : ""), [])
    case .restore, .import:
      return ("tuple-\(verb.rawValue) \(ControlLine.escaped(file))" + (isTrial ? " dry-run" : ""), [])
    }
  }

  /// The bytes of the value; of one that is too long, more than any agent accepts, which refuses it with its own limit.
  func value() throws(ControlFailure) -> [UInt8] {
    do throws(FileFailure) {
      switch source {
      case .bytes(let text): return text
      case .file(let path): return try readFile(path, limit: Self.valueLimit)
      case .standardInput: return try readAll(0, limit: Self.valueLimit)
      }
    } catch {
      throw ControlFailure("the value cannot be read from \(sourceName), \(error.reason)")
    }
  }

  private var sourceName: String {
    if case .file(let path) = source { quoted(path) } else { "standard input" }
  }
}

// Reading the options.
extension TuplesCall {
  private func key(_ text: String, _ name: String) throws(UsageError) -> TupleKey {
    guard let bytes = isHex ? Hexadecimal.bytes(text) : RawText.bytes(of: text) else {
      throw verb.table.failure(
        "\(name) is \(quoted(text)); with --hex it must be pairs of hexadecimal digits")
    }
    guard bytes.count <= 255 else {
      throw verb.table.failure("\(name) has \(bytes.count) bytes; a key has at most 255")
    }
    return TupleKey(bytes)
  }

  /// Returns the whole path, or `-` for a standard stream.
  private func path(_ name: String) throws(UsageError) -> String {
    guard !name.isEmpty else { throw verb.table.failure("FILE is empty; it must be the name of a file") }
    guard name != "-", name != (verb == .backup ? "/dev/stdout" : "/dev/stdin") else { return "-" }
    return SharedFiles.absolute(name)
  }

  private func lifetime(_ arguments: Arguments) throws(UsageError) -> TupleLifetime {
    let given = ["--expires", "--renewed", "--ephemeral"].filter(arguments.has)
    guard given.count <= 1 else {
      throw verb.table.failure("\(given.joined(separator: " and ")) cannot be combined")
    }
    guard let name = given.first else { return .permanent }
    guard name != "--ephemeral" else { return .ephemeral }
    guard let time = TimeText.milliseconds(arguments.text(name)) else {
      throw verb.table.failure("\(name) is \(quoted(arguments.text(name))); it must be \(TimeText.allowed)")
    }
    let duration = Duration.milliseconds(Int64(time))
    return name == "--expires" ? .expires(after: duration) : .renewed(every: duration)
  }

  private func condition(_ arguments: Arguments) throws(UsageError) -> TupleCondition? {
    let isAbsent = arguments.has("--if-absent")
    guard arguments.has("--if-version") else { return isAbsent ? .ifAbsent : nil }
    guard !isAbsent else { throw verb.table.failure("--if-absent and --if-version cannot be combined") }
    guard let version = TupleVersion(arguments.text("--if-version")) else {
      throw verb.table.failure(
        "--if-version is \(quoted(arguments.text("--if-version"))); it must be a version such as "
          + "\(TupleReport.someVersion), as put prints and get --json shows them")
    }
    return .ifVersion(version)
  }

  private func source(_ arguments: Arguments) throws(UsageError) -> Source {
    let value = arguments.operands.dropFirst().first
    switch (value, arguments.has("--file")) {
    case (_?, true): throw verb.table.failure("VALUE and --file cannot be combined")
    case (nil, true): return .file(arguments.text("--file"))
    case (nil, false):
      throw verb.table.failure("VALUE is missing: pass text, --file FILE, or - for standard input")
    case ("-"?, false): return .standardInput
    case (let text?, false): return .bytes(RawText.bytes(of: text))
    }
  }
}
