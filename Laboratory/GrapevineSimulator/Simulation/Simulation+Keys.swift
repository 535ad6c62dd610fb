// Clusters with a key. Datagrams carry a sender and a counter without a cipher, and pass the replay windows of real nodes.

import GrapevineCore

extension Simulation {
  /// The windows and the counter of one run.
  final class Seal {
    fileprivate let run: MemberID
    fileprivate var counter: UInt32 = 0
    fileprivate var windows: ReplayWindows

    /// The bytes of sender and counter.
    fileprivate static var header: Int { 12 }

    init(run: MemberID, capacity: Int) {
      self.run = run
      windows = ReplayWindows(capacity: capacity, seed: ~run.value)
    }
  }

  /// Sends a payload behind the sender and the next counter.
  func send(_ payload: UnsafeRawBufferPointer, under seal: Seal, to destination: Endpoint, from source: Int) {
    withUnsafeTemporaryAllocation(byteCount: Seal.header + payload.count, alignment: 8) { frame in
      frame.storeBytes(of: seal.run.value, as: UInt64.self)
      frame.storeBytes(of: seal.counter, toByteOffset: 8, as: UInt32.self)
      UnsafeMutableRawBufferPointer(rebasing: frame[Seal.header...]).copyMemory(from: payload)
      seal.counter += 1
      send(UnsafeRawBufferPointer(frame), to: destination, from: source)
    }
  }

  /// Returns the payload of a datagram, if the node of a process is to receive it.
  func open(_ frame: UnsafeRawBufferPointer, at target: Int, from source: Endpoint) -> UnsafeRawBufferPointer?
  {
    guard let seal = processes[target].seal else { return frame }
    let sender = MemberID(frame.loadUnaligned(as: UInt64.self))
    let counter: UInt32 = frame.loadUnaligned(fromByteOffset: 8, as: UInt32.self)
    let payload = UnsafeRawBufferPointer(rebasing: frame[Seal.header...])
    guard sender != seal.run else { return payload }
    let known: Int? = seal.windows.place(of: sender)
    if let known {
      guard seal.windows.judge(counter, at: known) == .fresh else { return nil }
      seal.windows.record(counter, keySlot: 0, at: known)
    }
    if let place = known ?? seal.windows.enter(sender, counter: counter, keySlot: 0) {
      seal.windows.identify(place, by: payload)
      return FreshExchange.isAnswer(payload, seal.windows) ? nil : payload
    }
    let verdict: FreshExchange.Verdict = FreshExchange.judge(payload, seal.windows)
    if case .admit(let run) = verdict {
      let isAdmitted: Bool = seal.windows.admit(sender, run: run, counter: counter, keySlot: 0) {
        processes[target].node?.pointee.isLiving($0) ?? false
      }
      if isAdmitted { runsForgotten += 1 }
      return nil
    }
    if verdict != .pass { ask(source, under: seal, from: target) }
    return verdict == .askAndDrop ? nil : payload
  }

  /// Begins the exchange with a new member, as the library's driver does.
  func expectMember(of event: Event, at process: Int) {
    guard let seal = processes[process].seal, case .member(_, _, let run, let endpoint) = event,
      seal.windows.needsExchange, !seal.windows.knows(run),
      processes[process].node?.pointee.isLiving(run) == true
    else { return }
    ask(endpoint, under: seal, from: process)
  }

  private func ask(_ endpoint: Endpoint, under seal: Seal, from process: Int) {
    withUnsafeTemporaryAllocation(byteCount: FreshExchange.length, alignment: 8) { question in
      FreshExchange(configuration).writeQuestion(for: seal.windows, to: question)
      send(UnsafeRawBufferPointer(question), under: seal, to: endpoint, from: process)
    }
  }
}
