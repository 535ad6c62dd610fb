// The order of rings, and the pauses between passes, in virtual time.

import Grapevine
import Testing

@testable import GrapevineActors

struct DueAlarmsTests {
  private var alarms = DueAlarms(callLimit: 160)
  private var now = ContinuousClock.now + .seconds(86_400)

  /// Lists keys, and returns the keys that begin to ring.
  private mutating func pass(_ keys: [String], at time: Int64 = 1) -> [String] {
    alarms.beginPass()
    for key in keys { alarms.didList(key, at: AlarmTime(milliseconds: time), now: now) }
    alarms.endPass()
    var started: [String] = []
    while let key = alarms.startWorker(at: .oldest) { started.append(key) }
    return started + [alarms.startWorker(at: .newest)].compactMap { $0 }
  }

  @Test mutating func `a retry waits twice as long each time, and a new time does not wait`() {
    for seconds in [1, 2, 4] {
      #expect(pass(["a"]) == ["a"])
      #expect(alarms.didFail("a", leaving: nil, now: now) == .seconds(seconds))
      now += .seconds(seconds) - .milliseconds(1)
      #expect(pass(["a"]) == [])
      if seconds < 4 { now += .milliseconds(1) }
    }
    #expect(pass(["a"], at: 2) == ["a"])
    #expect(alarms.didFail("a", leaving: nil, now: now) == .seconds(1))
  }

  @Test mutating func `a handler that sets a due time and throws still pauses`() {
    #expect(pass(["a"]) == ["a"])
    #expect(alarms.didFail("a", leaving: AlarmTime(milliseconds: 2), now: now) == .seconds(1))
    alarms.didList("a", at: AlarmTime(milliseconds: 1), now: now)
    #expect(pass(["a"], at: 2) == [])
    now += .seconds(1)
    #expect(pass(["a"], at: 2) == ["a"])
    #expect(alarms.didFail("a", leaving: AlarmTime(milliseconds: 3), now: now) == .seconds(2))
  }

  @Test mutating func `a new alarm passes a backlog that hangs, within the limit, and all alarms count`() {
    let backlog = (0..<100).map { "\($0)" }
    #expect(pass(backlog) == backlog[..<14] + ["99"])
    #expect(pass(backlog + ["new"]) == ["new"])
    #expect(pass(backlog + ["new", "newer"]) == [])
    #expect(alarms.count == 102 && alarms.oldestAge(now: AlarmTime(milliseconds: 501)) == .milliseconds(500))
    #expect(pass([]) == [])
    #expect(alarms.count == 16)
  }

  @Test func `dear passes run less often, up to a limit`() {
    let pauses = [(1, 1), (1, 50), (20, 1), (1, 9_000)].map {
      AlarmRinger.pause(hosts: 3, pages: $0, serverTime: .milliseconds($1))
    }
    #expect(pauses == [250, 1_500, 600, 5_000].map { .milliseconds($0) })
  }
}
