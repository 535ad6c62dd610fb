// The effects of a virtual network on datagrams.

import GrapevineCore

/// The faults and delays of a virtual network; all probabilities are per datagram and independent.
package struct NetworkModel: Sendable, Equatable {
  /// How long a datagram is under way. Default: a new delay for each datagram, between `delayLow` and
  /// `delayHigh`. It reorders, which is the harder case.
  package var latency = LatencyModel.perDatagram
  /// The addition to the delay of a link, new for each datagram: uniform from 0 to this share of the delay,
  /// at most 100. Not for `LatencyModel.perDatagram`, which is nothing but jitter. Default: 0.
  package var jitter = 0.0
  /// The shortest delay of a datagram, for `LatencyModel.perDatagram`. Default: 1 ms.
  package var delayLow = Duration.milliseconds(1)
  /// The longest delay of a datagram, for `LatencyModel.perDatagram`; delays are uniform between the two.
  /// Default: 10 ms.
  package var delayHigh = Duration.milliseconds(10)
  /// The probability that a datagram is lost. Default: 0.
  package var loss = 0.0
  /// The probability that a datagram arrives twice. Default: 0.
  package var duplication = 0.0
  /// The probability that one bit or more of a datagram is changed. Default: 0.
  package var corruption = 0.0
  /// The probability that a datagram is held back by up to ten times the longest delay, or the delay of its
  /// link, so that later ones overtake it. Default: 0.
  package var reordering = 0.0
  /// The outgoing access link of every process; nil is a link without limits. Default: nil.
  package var bandwidth: Bandwidth?
  /// Bytes that wait for a paused or blocked process; further ones are dropped. Default: 614,400: the 512
  /// datagrams of 1,200 bytes that simulated nodes take for their receive buffer.
  package var receiveBufferBytes = 614_400
  /// Another size, which half of all seeds have instead.
  var otherReceiveBufferBytes: Int?
  /// Bytes that are held back while a process is blocked; further ones are dropped. Default: 614,400, as many
  /// as wait for it.
  package var sendBufferBytes = 614_400

  /// Creates a network without faults.
  package init() {}

  /// Creates a network with the given loss and a little of every other fault.
  package static func hostile(loss: Double) -> NetworkModel {
    var model = NetworkModel()
    model.loss = loss
    model.duplication = 0.02
    model.corruption = 0.01
    model.reordering = 0.02
    return model
  }
}

/// The outgoing access link of a process: datagrams leave one after the other.
package struct Bandwidth: Sendable, Equatable {
  /// Bytes of datagrams that pass in a second, 1 to 10^12; headers of lower layers are not counted.
  package let bytesPerSecond: Int
  /// Bytes that wait, with the datagram that is passing, at most 2^32. A datagram that would exceed them is
  /// dropped; an idle link takes any datagram.
  package let queueBytes: Int

  /// Creates a link; values out of range become the nearest allowed ones.
  package init(bytesPerSecond: Int, queueBytes: Int) {
    self.bytesPerSecond = min(max(1, bytesPerSecond), 1_000_000_000_000)
    self.queueBytes = min(max(0, queueBytes), 1 << 32)
  }

  /// The time that so many bytes take, rounded up, so that the rate is never exceeded.
  func time(of bytes: Int) -> Nanoseconds {
    let rate = UInt64(bytesPerSecond)
    return (UInt64(max(0, min(bytes, 1 << 32))) * 1_000_000_000 + rate - 1) / rate
  }

  /// The time at which a datagram that is handed over `now` has left; nil when the queue has no room.
  ///
  /// - Parameter free: When everything before it has left.
  func departure(of length: Int, now: Instant, free: Instant) -> Instant? {
    let waiting = free.since(now)
    let passing = time(of: length)
    guard waiting == 0 || waiting &+ passing <= time(of: queueBytes) else { return nil }
    return max(free, now) + passing
  }
}

/// Counts of a simulation's datagrams.
///
/// Every datagram sent or doubled is in the end one of those that arrived or were dropped, unless it is still under
/// way or waits at a process that stands still.
package struct NetworkCounters: Sendable, Equatable {
  /// Datagrams that nodes sent.
  package var sent: UInt64 = 0
  /// Bytes of these.
  package var bytesSent: UInt64 = 0
  /// Copies that the network made.
  package var duplicated: UInt64 = 0
  /// Datagrams, sent or copied, of which bits were changed.
  package var corrupted: UInt64 = 0
  /// Datagrams handed to nodes.
  package var arrived: UInt64 = 0
  /// Bytes of these.
  package var bytesArrived: UInt64 = 0
  /// Datagrams dropped: lost by chance, under way or by a process with a loss of its own.
  package var droppedLoss: UInt64 = 0
  /// Datagrams dropped: a partition was between the two.
  package var droppedPartition: UInt64 = 0
  /// Datagrams dropped: the queue of an access link was full.
  package var droppedQueue: UInt64 = 0
  /// Datagrams dropped: the receive buffer of a paused or blocked process was full, or the process ended before
  /// it went on.
  package var droppedBuffer: UInt64 = 0
  /// Datagrams dropped: the send buffer of a blocked process was full, or the process ended before its block did.
  package var droppedHeld: UInt64 = 0
  /// Datagrams dropped: nobody was at their destination.
  package var droppedAbsent: UInt64 = 0

  /// Creates counters at zero.
  package init() {}

  /// Datagrams dropped, for any cause.
  package var dropped: UInt64 {
    droppedLoss &+ droppedPartition &+ droppedQueue &+ droppedBuffer &+ droppedHeld &+ droppedAbsent
  }
}
