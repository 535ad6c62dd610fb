// The order in which a host rings its due alarms.
//
// Each pass over the store lists all due alarms, and workers take them one by one. Two rules keep handlers that hang from stalling the
// other handlers. Retries get half of the workers at most. And an eighth of the workers, of which each pass starts only one, take the
// newest alarm and not the oldest.

import Grapevine

/// The due alarms of one kind of entities on one host.
struct DueAlarms {
  /// The end of the queue from which a worker takes alarms.
  enum End { case oldest, newest }

  private enum Phase: Equatable {
    case queued
    case ringing(isRetry: Bool)
    case failed(until: ContinuousClock.Instant)
  }

  private struct Alarm {
    var time: AlarmTime
    /// The pass in which `time` was last seen.
    var pass: UInt64
    var phase: Phase = .queued
    /// The first pause is chosen here, as for jobs.
    var backoff = RestartBackoff(first: .seconds(1))
  }

  private let workerLimit: Int
  private var alarms: [ExactKey: Alarm] = [:]
  /// The keys that wait for a first ring, and for a retry. A key counts only while its alarm is `queued`.
  private var firsts: ArraySlice<String> = []
  private var retries: ArraySlice<String> = []
  private var workers: Int = 0
  private var runningRetries: Int = 0
  private var pass: UInt64 = 0
  private var oldest: AlarmTime?

  /// The share is chosen here: most of `callLimit` stays for callers.
  init(callLimit: Int) { workerLimit = max(2, callLimit / 10) }

  var count: Int { alarms.count }

  func oldestAge(now: AlarmTime) -> Duration {
    guard let oldest, !alarms.isEmpty else { return .zero }
    return .milliseconds(max(0, now.milliseconds - oldest.milliseconds))
  }

  mutating func beginPass() { pass += 1 }

  /// Records a listed alarm. A time that a ring has left during this pass is newer than the list.
  mutating func didList(_ key: String, at time: AlarmTime, now: ContinuousClock.Instant) {
    guard var alarm = alarms[ExactKey(key)] else { return queue(key, at: time) }
    switch alarm.phase {
    case .ringing: break
    case _ where alarm.time != time && alarm.pass < pass: return queue(key, at: time)
    case .failed(let until) where until <= now:
      alarm.phase = .queued
      retries.append(key)
    case .failed, .queued: break
    }
    alarm.pass = pass
    alarms[ExactKey(key)] = alarm
  }

  /// Forgets the alarms that a complete pass has not listed.
  mutating func endPass() {
    alarms = alarms.filter { if case .ringing = $1.phase { true } else { $1.pass == pass } }
    oldest = alarms.values.lazy.map(\.time).min()
    if alarms.isEmpty { (firsts, retries) = ([], []) }
  }

  private mutating func queue(_ key: String, at time: AlarmTime) {
    alarms[ExactKey(key)] = Alarm(time: time, pass: pass)
    firsts.append(key)
  }

  /// Returns the first key of a further worker, if there is room and work.
  mutating func startWorker(at end: End) -> String? {
    guard workers < workerLimit - (end == .oldest ? workerLimit / 8 : 0) else { return nil }
    workers += 1
    return next(at: end)
  }

  /// Returns a worker's next key; nil ends the worker.
  mutating func next(at end: End) -> String? {
    while case let isRetry = end == .oldest && !retries.isEmpty && 2 * runningRetries < workerLimit,
      let key = isRetry ? retries.popFirst() : end == .oldest ? firsts.popFirst() : firsts.popLast()
    {
      guard alarms[ExactKey(key)]?.phase == .queued else { continue }
      alarms[ExactKey(key)]?.phase = .ringing(isRetry: isRetry)
      if isRetry { runningRetries += 1 }
      return key
    }
    workers -= 1
    return nil
  }

  /// Ends a ring. A key that is still due becomes the newest in the queue.
  mutating func didRing(_ key: String, stillDue time: AlarmTime?) {
    if alarms.removeValue(forKey: ExactKey(key))?.phase == .ringing(isRetry: true) { runningRetries -= 1 }
    if let time { queue(key, at: time) }
  }

  /// Ends a ring whose alarm is still due, and returns the pause before the retry.
  ///
  /// - Parameters:
  ///   - time: The alarm after the ring, if that is known.
  ///   - followsValue: Whether another time shows progress. A handler that sets its alarm to the present has a new time with each error.
  mutating func didFail(
    _ key: String, leaving time: AlarmTime?, followsValue: Bool = false, now: ContinuousClock.Instant
  ) -> Duration? {
    guard var alarm = alarms[ExactKey(key)] else { return nil }
    didRing(key, stillDue: nil)
    if let time, exchange(&alarm.time, with: time) != time, followsValue {
      alarm = Alarm(time: time, pass: pass)
    }
    let pause: Duration = alarm.backoff.pause(afterStartAt: now)
    (alarm.phase, alarm.pass) = (.failed(until: now + pause), pass)
    alarms[ExactKey(key)] = alarm
    return pause
  }
}
