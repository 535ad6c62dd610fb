// The limits of the calls in one direction, and each member's share of them.

import GrapevineCore
import GrapevineTransport

/// Counts the calls and watches in progress. Once a limit is reached, a member with less than an equal share of it may still
/// fill that share. So the total stays below the limit times 1 + ln n, for n members.
struct CallBudget {
  private struct Load {
    var calls: Int = 0
    var bytes: Int = 0
  }

  private var loads: [MemberID: Load] = [:]
  private(set) var watches: Int = 0
  var counters: CallCounts = CallCounts()

  /// Counts a new call or watch, and returns whether it is within the limits.
  mutating func admit(_ packet: CallSize, of run: MemberID, _ limits: CallLimits) -> Bool {
    guard packet.isWatch ? watches < limits.watchLimit : hasRoom(for: packet.bytes, of: run, limits) else {
      counters.refused &+= 1
      return false
    }
    counters.started &+= 1
    count(packet, of: run, by: 1)
    return true
  }

  private func hasRoom(for bytes: Int, of run: MemberID, _ limits: CallLimits) -> Bool {
    let (hasCalls, hasBytes): (Bool, Bool) = (
      counters.pending - watches < limits.callLimit, counters.pendingBytes + bytes <= limits.byteLimit
    )
    guard !hasCalls || !hasBytes else { return true }
    let (load, sharers): (Load, Int) = (loads[run] ?? Load(), loads.count + (loads[run] == nil ? 1 : 0))
    return (hasCalls || load.calls < max(1, limits.callLimit / sharers))
      && (hasBytes || load.bytes + bytes <= limits.byteLimit / sharers)
  }

  /// Counts the end of a call or watch.
  mutating func end(_ packet: CallSize, of run: MemberID) { count(packet, of: run, by: -1) }

  /// Counts the bytes of a reply that is queued, or a negative number when it is sent.
  mutating func addReply(bytes: Int, for run: MemberID) { add(Load(bytes: bytes), to: run) }

  private mutating func count(_ packet: CallSize, of run: MemberID, by change: Int) {
    counters.pending += change
    if packet.isWatch {
      watches += change
    } else {
      add(Load(calls: change, bytes: change * packet.bytes), to: run)
    }
  }

  private mutating func add(_ change: Load, to run: MemberID) {
    counters.pendingBytes += change.bytes
    func update(_ load: inout Load?) {
      let sum: Load = Load(calls: (load?.calls ?? 0) + change.calls, bytes: (load?.bytes ?? 0) + change.bytes)
      load = sum.calls == 0 && sum.bytes == 0 ? nil : sum
    }
    update(&loads[run])
  }
}

/// What a call or a watch counts as.
struct CallSize {
  let isWatch: Bool
  let bytes: Int

  init(_ packet: Packet) {
    (isWatch, bytes) = (packet.head.first == CallMessageKind.watch.rawValue, packet.byteCount)
  }
}
