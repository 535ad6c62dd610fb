// A host's report about an original, so that another peer can take its place.

import GrapevineCore

/// The state of a host's work for one original.
struct PythonProgress {
  /// The original's run: the whole seconds of its uid.
  var run: Int
  /// The last of its datagrams that was acknowledged.
  var acknowledged: Int
  /// The number that the host's newest message has at the original, or will have; nil while it is unknown.
  var number: Int?
  /// Whether the original sends to this host.
  var isActive: Bool

  /// The largest value that is read. Chosen here: sums of such values cannot overflow.
  private static var limit: Int { 1 << 48 }

  /// The entry that follows the original's in a list of members. It names no address, so other readers skip it.
  var member: PythonMember? {
    let text = "/hosted/r\(run)/\(acknowledged)/\(number.map(String.init) ?? "")"
    return PythonMultiaddress(reading: Array(text.utf8)).map {
      PythonMember(uid: .number(isActive ? 1 : 0), address: $0)
    }
  }
}

extension PythonProgress {
  /// Reads such an entry; nil for any other.
  init?(_ member: PythonMember) {
    let parts = String(decoding: member.address.text, as: UTF8.self).split(separator: "/")
    guard parts.count >= 3, parts[0] == "hosted", let run = Self.value(parts[1].dropFirst()),
      let acknowledged = Self.value(parts[2])
    else { return nil }
    self.init(
      run: run, acknowledged: acknowledged, number: parts.dropFirst(3).first.flatMap(Self.value),
      isActive: member.uid == .number(1))
  }

  private static func value(_ text: Substring) -> Int? {
    Int(text).flatMap { (0...limit).contains($0) ? $0 : nil }
  }
}

/// An original that has another peer as host.
struct PythonHosted {
  var host: Endpoint
  /// The host's last report; nil from a host that sends none.
  var progress: PythonProgress?
  /// When the report arrived.
  var reportedAt = Instant()
  /// The end of `PythonRecent` at that time.
  var position = 0
}

extension PythonMember.Uid {
  /// The whole seconds of an original's uid; 0 for other peers.
  var run: Int {
    guard case .fraction(let text) = self else { return 0 }
    return Int(String(decoding: text.prefix { $0 != UInt8(ascii: ".") }.prefix(12), as: UTF8.self)) ?? 0
  }
}
