// The files and the memory that the service may use, for `--check` in a shell, where everything is open.
//
// Source: systemd.exec(5), "Sandboxing": ProtectSystem=, ProtectHome=, PrivateTmp=, ReadWritePaths=, StateDirectory=.

import GrapevineControl
import GrapevineCore
import GrapevinePlatform

/// The limits that the unit of a service sets to its files and its memory.
struct ServiceSandbox {
  /// The service of the Debian package.
  private static let unit = "grapevine.service"
  private static let properties = [
    "ExecStart", "ProtectSystem", "ProtectHome", "PrivateTmp", "ReadWritePaths", "StateDirectory",
    "RuntimeDirectory", "WorkingDirectory", "User", "Group", "SupplementaryGroups", "MemoryMax", "MemoryHigh",
    "Environment",
  ]
  /// The timeout for systemd's answer. Chosen here: far more than it needs.
  private static let patience: Nanoseconds = 3_000_000_000

  private let values: [Substring: Substring]

  /// Reads what `systemctl show` prints.
  init(_ text: String) {
    let lines = text.split(separator: "\n").map { $0.split(separator: "=", maxSplits: 1) }
    values = Dictionary(lines.filter { $0.count == 2 }.map { ($0[0], $0[1]) }) { first, _ in first }
  }

  /// Returns the limits of the service that runs with one of these files of settings; nil when there is none.
  static func ofService(with settings: [String]) -> ServiceSandbox? {
    guard !settings.isEmpty else { return nil }
    let names = properties.map { "--property=\($0)" }.joined(separator: " ")
    var output: [UInt8] = []
    let run = ShellRun(command: "exec systemctl show \(names) \(unit) 2>/dev/null", patience: patience)
    guard run.run([], take: { output += $0 }).fault == nil else { return nil }
    let sandbox = ServiceSandbox(String(decoding: output, as: UTF8.self))
    return settings.map(resolved).contains(where: sandbox.files.contains) ? sandbox : nil
  }

  /// The unit's limit of memory; nil without one. systemd prints bytes, or `infinity` (systemd.resource-control(5)).
  var memory: AgentMemory? {
    ["MemoryMax", "MemoryHigh"].compactMap { values[$0].flatMap { Int($0) } }.min().map {
      AgentMemory(limit: $0)
    }
  }

  /// Sets `GRAPEVINE_INSECURE` in this process if the unit sets it for the service. Call it before the options are read.
  func adoptEnvironment() {
    if words(of: "Environment").contains("GRAPEVINE_INSECURE=1") { setenv("GRAPEVINE_INSECURE", "1", 1) }
  }

  /// The absolute paths in the command line of the service, without links.
  private var files: [String] {
    let values = words(of: "ExecStart").compactMap { $0.split(separator: "=", maxSplits: 1).last }
    return values.filter { $0.hasPrefix("/") }.map { Self.resolved(String($0)) }
  }

  private func words(of property: Substring) -> [Substring] { (values[property] ?? "").split(separator: " ") }

  /// Returns the absolute path without links and dots. The end of the path need not exist.
  private static func resolved(_ path: String) -> String {
    if let real = realpath(path, nil) {
      defer { free(real) }
      return String(cString: real)
    }
    let parent = PathCheck.parent(of: path)
    guard parent != path, let name = path.split(separator: "/").last else { return path }
    let start = resolved(parent)
    return (start == "/" ? "" : start) + "/" + name
  }

  /// Changes to the service's working directory. In a process of root, also makes `access` answer for the service's user.
  ///
  /// access(2) checks the real ids. The effective ids stay those of root.
  func imitate() {
    _ = chdir(values["WorkingDirectory"].flatMap { $0.hasPrefix("/") ? String($0) : nil } ?? "/")
    guard geteuid() == 0, values["SupplementaryGroups"] == nil, let name = values["User"].map(String.init),
      let user = getpwnam(name)?.pointee
    else { return }
    let group = values["Group"].flatMap { getgrnam(String($0))?.pointee.gr_gid } ?? user.pw_gid
    guard initgroups(name, numericCast(group)) == 0, setregid(group, getegid()) == 0 else { return }
    _ = setreuid(user.pw_uid, 0)
  }

  /// Whether systemd creates a directory for the service's user at each start.
  func creates(_ directory: String) -> Bool { created.map(Self.resolved).contains(Self.resolved(directory)) }

  private var created: [String] {
    words(of: "StateDirectory").map { "/var/lib/\($0)" } + words(of: "RuntimeDirectory").map { "/run/\($0)" }
  }

  /// Returns why the service cannot use a file or a directory, with a remedy; nil when its unit allows it.
  func fault(of path: String, isWritten: Bool) -> String? {
    let real = Self.resolved(path)
    func isBelow(_ places: [String]) -> Bool {
      places.contains { $0 == "/" || (real + "/").hasPrefix(Self.resolved($0) + "/") }
    }
    let advice = "run 'systemctl edit \(Self.unit)', and add"
    if isBelow(["/tmp", "/var/tmp"]), values["PrivateTmp"] == "yes" {
      return
        "the service cannot use \(path), because it has private temporary directories: choose another place"
    }
    if isBelow(["/home", "/root", "/run/user"]), let home = values["ProtectHome"], home != "no" {
      return "the service cannot use \(path): \(advice) ProtectHome=no below [Service]"
    }
    guard isWritten, !isBelow(writable), isBelow(closed) else { return nil }
    return "the service cannot write in \(path): \(advice) ReadWritePaths=\(real) below [Service]"
  }

  /// Directories that ProtectSystem= makes read-only.
  private var closed: [String] {
    switch values["ProtectSystem"] {
    case "strict": ["/"]
    case "full": ["/usr", "/boot", "/efi", "/etc"]
    case "yes": ["/usr", "/boot", "/efi"]
    default: []
    }
  }

  /// Directories that stay writable nevertheless. A path may have a prefix, - or +.
  private var writable: [String] {
    words(of: "ReadWritePaths").map { String($0.drop { "-+".contains($0) }) } + created
  }
}
