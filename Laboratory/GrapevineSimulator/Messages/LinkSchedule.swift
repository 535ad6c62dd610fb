// A model of the links to one member: a queue that does one job after the other.

/// When the links to a member are busy, if every job takes all the time that it is allowed. Times are seconds since the start.
///
/// A message is late once the links have been idle for too long since it was sent. So a backlog only gets the time that new traffic
/// leaves, and the nodes may send the waiting messages in any order.
struct LinkSchedule {
  /// Work for the links.
  struct Job {
    var start: Double
    var seconds: Double
    /// The exception under which this job may delay messages.
    var reason: OracleException
    /// The message that it carries to this member, if any.
    var message: Int?
  }

  /// The busy periods, each with the total length of the periods before it.
  private var periods: [(start: Double, end: Double, earlier: Double)] = []
  /// By message, when its last job ends if the oldest job always goes first.
  private(set) var finishes: [Int: Double] = [:]

  /// - Parameter jobs: In the order of their starts.
  init(_ jobs: some Sequence<Job>) {
    for job in jobs {
      let last: (start: Double, end: Double, earlier: Double) = periods.last ?? (0, -1, 1)
      if job.start <= last.end {
        periods[periods.count - 1].end += job.seconds
      } else {
        periods.append((job.start, job.start + job.seconds, last.earlier + last.end - last.start))
      }
      if let message = job.message { finishes[message] = periods[periods.count - 1].end }
    }
  }

  /// Returns the seconds for which the links are idle between two times.
  func idleTime(from start: Double, to end: Double) -> Double {
    end <= start ? 0 : end - start - (busyTime(until: end) - busyTime(until: start))
  }

  private func busyTime(until time: Double) -> Double {
    let next: Int = periods.boundary { $0.start > time }
    guard next > 0 else { return 0 }
    return periods[next - 1].earlier + min(time, periods[next - 1].end) - periods[next - 1].start
  }
}
