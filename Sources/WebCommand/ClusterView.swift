// The cluster as it is, and its changes of the last minutes.

import GrapevineConsole
import GrapevineCore
import GrapevineTransport

/// The state that a page begins with.
struct ClusterView {
  /// Time for which counters are remembered. Chosen here: what the page's charts show.
  private static let memory: Nanoseconds = 300_000_000_000
  /// Time for which changes of members are remembered. Chosen here: at night, failures of the evening are still listed.
  private static let changeMemory: Nanoseconds = 86_400_000_000_000
  /// Changes that are remembered, and as many counts. Chosen here: some 1 MB, which each page begins with.
  private static let pastLimit = 1_000

  /// The lines of members, by their ids.
  private(set) var members: [String: [UInt8]] = [:]
  /// Those of a list that is being read.
  private var listed: [String: [UInt8]] = [:]
  /// Whether all members are known.
  private(set) var isWhole = false
  private var counters: [(at: Instant, event: [UInt8])] = []
  private var changes: [(at: Instant, event: [UInt8])] = []
  /// Since when changes are remembered, in milliseconds since 1970.
  private let begin = WallClock.milliseconds()
  /// The last messages. Chosen here: some more than a page shows at once, and of the longest ones a few.
  private static let messageLimit = (count: 50, bytes: 64 << 10)
  private var messages: [[UInt8]] = []
  /// How many messages and gaps were sent to pages, and how many messages came too fast. A page that was away learns from
  /// these what it has missed.
  private var passed: (lines: Int, missed: UInt64) = (0, 0)
  /// The latest state of the agent itself.
  var agent: [UInt8]?
  /// The links between members.
  var links: [UInt8]?

  /// Returns the whole state as events.
  ///
  /// - Parameter path: The agent's control socket, for commands that the page suggests.
  func events(of path: String = "", isPlayground: Bool) -> [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.field("version", Release.version)
      object.field("demo", isPlayground)
      object.field("control", path)
      object.field("since", begin)
      object.field("messages") { counts in
        counts.field("lines", passed.lines)
        counts.field("listed", messages.count)
        counts.field("missed", passed.missed)
      }
      object.field("at", MonotonicClock.now().nanoseconds)
      object.field("time", WallClock.milliseconds())
    }
    var events = EventHub.event("reset", writer.bytes.dropLast())
    if let agent { events += EventHub.event("agent", agent) }
    for line in members.values { events += EventHub.event("member", line) }
    if isWhole { events += EventHub.event("present", "{}".utf8) }
    for (_, event) in changes + counters { events += event }
    for event in messages { events += event }
    if let links { events += EventHub.event("links", links) }
    return events
  }

  /// Remembers the agent's counters.
  mutating func remember(counters line: some Collection<UInt8>) {
    Self.keep("counters", line, in: &counters, for: Self.memory)
  }

  private static func keep(
    _ event: String, _ line: some Collection<UInt8>, in past: inout [(at: Instant, event: [UInt8])],
    for memory: Nanoseconds
  ) {
    let now = MonotonicClock.now()
    let head = "{\"event\":\"\(event)\",\"time\":\(WallClock.milliseconds()),\"data\":"
    past.append((now, EventHub.event("past", Array(head.utf8) + line + [UInt8(ascii: "}")])))
    let old = past.prefix { now.since($0.at) > memory }.count
    past.removeFirst(max(old, past.count - pastLimit))
  }
}

// Messages.
extension ClusterView {
  /// Remembers a line of the agent's answer to `listen`.
  ///
  /// - Returns: The name of its event for pages.
  @discardableResult
  mutating func remember(message line: ArraySlice<UInt8>) -> String {
    guard !line.starts(with: #"{"event":"missed""#.utf8) else {
      passed.missed &+= (try? JSONReader.read(line))?["count"]?.count ?? 0
      return "missed"
    }
    let name: String = line.starts(with: #"{"event":"gap""#.utf8) ? "gap" : "message"
    passed.lines += 1
    messages.append(
      EventHub.event("past", Array(#"{"event":"\#(name)","data":"#.utf8) + line + [UInt8(ascii: "}")]))
    var bytes = messages.reduce(0) { $0 + $1.count }
    while messages.count > Self.messageLimit.count || bytes > Self.messageLimit.bytes {
      bytes -= messages.removeFirst().count
    }
    return name
  }
}

// Members.
extension ClusterView {
  /// Begins with a new list of all members.
  mutating func beginList() { listed = [:] }

  /// Adds a member to the new list.
  mutating func list(_ line: ArraySlice<UInt8>) {
    if let id = Self.id(in: line) { listed[id] = Array(line) }
  }

  /// Whether the agent itself is among the members.
  var hasOwn: Bool { members.values.contains(where: Self.isOwn) }

  private static func isOwn(_ line: [UInt8]) -> Bool {
    line.firstRange(of: Array(#","self":true"#.utf8)) != nil
  }

  /// Replaces the members with the completed list.
  ///
  /// - Returns: The changes, as lines. Members that the list lacks are reported as forgotten.
  mutating func endList() -> [[UInt8]] {
    let gone = members.filter { listed[$0.key] == nil }.values.map(Self.forgotten)
    let changed = listed.filter { members[$0.key] != $0.value }.values
    (members, listed, isWhole) = (listed, [:], true)
    return gone + changed
  }

  private static func forgotten(_ line: [UInt8]) -> [UInt8] {
    Array(#"{"event":"member","change":"forgotten","time":\#(WallClock.milliseconds()),"#.utf8)
      + line.dropFirst()
  }

  /// Updates the members from a list, for what events do not report: round trips, forgotten members, and the
  /// agent itself once it knows its address.
  ///
  /// Other differences are ignored, since an event reports them or has done so.
  ///
  /// - Returns: What is new, as lines.
  mutating func renew(_ lines: [ArraySlice<UInt8>]) -> [[UInt8]] {
    var (news, seen): ([[UInt8]], Set<String>) = ([], [])
    for line in lines {
      guard let id = Self.id(in: line) else { continue }
      seen.insert(id)
      if let known = members[id] {
        guard !line.elementsEqual(known), Self.core(line) == Self.core(known[...]) else { continue }
      }
      members[id] = Array(line)
      news.append(Array(line))
    }
    // One that is alive has joined since the list was made.
    for (id, line) in members where !seen.contains(id) && (Self.isOwn(line) || !Self.isLiving(line)) {
      members[id] = nil
      news.append(Self.forgotten(line))
    }
    return news
  }

  private static func isLiving(_ line: [UInt8]) -> Bool {
    ["alive", "suspect"].contains((try? JSONReader.read(line[...]))?["status"]?.text)
  }

  /// Returns a line's fields up to the last one that events report.
  private static func core(_ line: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard let since = numberField("since", in: line)?.upperBound else { return line }
    return line[..<(line[since...].firstIndex { !(0x30...0x39).contains($0) } ?? line.endIndex)]
  }

  /// Handles a change of a member.
  mutating func change(_ line: ArraySlice<UInt8>) {
    guard let id = Self.id(in: line) else { return }
    members[id] = Self.record(in: line)
    Self.keep("member", line, in: &changes, for: Self.changeMemory)
  }

  private static func id(in line: ArraySlice<UInt8>) -> String? { (try? JSONReader.read(line))?["id"]?.text }

  /// Returns the member in the line of a change: the fields from its id to the time of the change.
  private static func record(in line: ArraySlice<UInt8>) -> [UInt8] {
    guard let start = line.firstRange(of: Array(#""id":"#.utf8))?.lowerBound else { return Array(line) }
    let end: Int = numberField("at", in: line.suffix(64))?.lowerBound ?? line.index(before: line.endIndex)
    return [UInt8(ascii: "{")] + line[start..<max(start, end)] + [UInt8(ascii: "}")]
  }

  /// Returns the range of `,"NAME":` before a number. A tag may have the same name, but its value is a string.
  private static func numberField(_ name: String, in line: ArraySlice<UInt8>) -> Range<Int>? {
    line.ranges(of: Array(",\"\(name)\":".utf8)).first { line[$0.upperBound...].first != UInt8(ascii: "\"") }
  }
}
