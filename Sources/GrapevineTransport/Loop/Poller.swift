// Waiting for one descriptor, a doorbell and a time limit, on Linux: epoll.
//
// The doorbell is an eventfd watched edge-triggered: every ring is one event, and it never has to be read.

#if os(Linux)
  import CGrapevineLinux
  import GrapevinePlatform
  import Synchronization

  /// One thread waits; any thread may ring, watch or close.
  final class Poller: @unchecked Sendable {
    private static let doorbellTag: UInt64 = 0
    private static let watchedTag: UInt64 = 1
    private static let eventLimit = 4

    private let epoll: Int32
    private let doorbell: Int32
    private let guarded = Mutex(Guarded())
    private let events: UnsafeMutablePointer<epoll_event> = zeroed(eventLimit)
    /// Whether the kernel waits in nanoseconds (Linux 5.11); tests clear it from their own thread.
    let hasNanoseconds = Atomic(true)

    init() throws(TransportError) {
      epoll = epoll_create1(Int32(EPOLL_CLOEXEC))
      let firstError = errno
      doorbell = eventfd(0, Int32(EFD_CLOEXEC | EFD_NONBLOCK))
      let secondError = errno
      guard epoll >= 0 else { throw .system(call: "epoll_create1", error: firstError) }
      guard doorbell >= 0 else { throw .system(call: "eventfd", error: secondError) }
      let interest = EpollFlags.readable | EpollFlags.edgeTriggered
      let error = control(EPOLL_CTL_ADD, doorbell, interest, Self.doorbellTag)
      guard error == 0 else { throw .system(call: "epoll_ctl", error: error) }
    }

    deinit {
      close()
      free(events)
    }

    /// Closes the descriptors; everything but `wait` may still be called and does nothing.
    func close() {
      guarded.withLock { guarded in
        guard guarded.isOpen else { return }
        guarded.isOpen = false
        if epoll >= 0 { GrapevinePlatform.close(epoll) }
        if doorbell >= 0 { GrapevinePlatform.close(doorbell) }
      }
    }

    /// Ends the wait that is under way, or the next one.
    func ring() {
      guarded.withLock { guarded in
        guard guarded.isOpen else { return }
        var one: UInt64 = 1
        write(doorbell, &one, MemoryLayout<UInt64>.size)
      }
    }

    /// Watches a descriptor for reading, in place of the one before.
    func watch(_ descriptor: Int32) throws(TransportError) {
      let error = guarded.withLock { guarded in
        guard guarded.isOpen else { return EBADF }
        if guarded.watched >= 0 { _ = control(EPOLL_CTL_DEL, guarded.watched, 0, 0) }
        guarded.watched = -1
        guarded.wantsWritable = false
        guarded.wantsReadable = true
        let error = control(EPOLL_CTL_ADD, descriptor, EpollFlags.readable, Self.watchedTag)
        if error == 0 { guarded.watched = descriptor }
        return error
      }
      guard error == 0 else { throw .system(call: "watching descriptor \(descriptor)", error: error) }
    }

    /// Sets which states of the watched descriptor end a wait.
    func setInterest(readable: Bool, writable: Bool) {
      guarded.withLock { guarded in
        guard guarded.isOpen, guarded.watched >= 0,
          guarded.wantsWritable != writable || guarded.wantsReadable != readable
        else { return }
        guarded.wantsWritable = writable
        guarded.wantsReadable = readable
        let interest = (readable ? EpollFlags.readable : 0) | (writable ? EpollFlags.writable : 0)
        _ = control(EPOLL_CTL_MOD, guarded.watched, interest, Self.watchedTag)
      }
    }

    /// Waits at most so long, or without limit when nil; a signal may end it early.
    func wait(nanoseconds: UInt64?) -> Ready {
      var ready = Ready()
      for index in 0..<max(0, Int(waitForEvents(nanoseconds))) where events[index].data.u64 == Self.watchedTag
      {
        let flags = events[index].events
        // An error shows when the descriptor is read, which also clears it.
        ready.readable = flags & ~EpollFlags.writable != 0
        ready.writable = flags & EpollFlags.writable != 0
      }
      return ready
    }

    private func waitForEvents(_ nanoseconds: UInt64?) -> Int32 {
      let limit = nanoseconds.map { Int64(clamping: $0) } ?? -1
      let count = Int32(Self.eventLimit)
      if hasNanoseconds.load(ordering: .relaxed) {
        let result = gv_epoll_wait(epoll, events, count, limit)
        // Some sandboxes answer an unknown call with EPERM.
        guard result == -ENOSYS || result == -EPERM else { return result }
        hasNanoseconds.store(false, ordering: .relaxed)
      }
      // Rounded up: rather late by a part of a millisecond than spinning until the deadline.
      let milliseconds =
        limit < 0 ? -1 : Int32(clamping: limit / 1_000_000 + (limit % 1_000_000 == 0 ? 0 : 1))
      return epoll_wait(epoll, events, count, milliseconds)
    }

    /// Changes the events that epoll watches; returns 0 or the error number.
    private func control(_ operation: Int32, _ descriptor: Int32, _ interest: UInt32, _ tag: UInt64) -> Int32
    {
      var event = epoll_event()
      event.events = interest
      event.data.u64 = tag
      return epoll_ctl(epoll, operation, descriptor, &event) == 0 ? 0 : errno
    }
  }
#endif

// Shared with the poller of macOS.
extension Poller {
  /// The state of the watched descriptor.
  struct Ready: Equatable {
    var readable = false
    var writable = false
  }

  /// State under a lock, so that no call uses a descriptor after it was closed, when its number may belong to
  /// another file.
  struct Guarded {
    var isOpen = true
    var watched: Int32 = -1
    var wantsWritable = false
    var wantsReadable = true
  }
}
