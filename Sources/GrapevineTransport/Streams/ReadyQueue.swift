// Which of many descriptors are ready, itself a descriptor that a loop can watch: epoll on Linux.

#if os(Linux)
  import CGrapevineLinux
  import GrapevinePlatform

  /// Watches descriptors for one thread.
  package final class ReadyQueue {
    /// Readable while one of the watched is ready.
    package let descriptor: Int32
    private let events: UnsafeMutablePointer<epoll_event> = zeroed(eventLimit)

    /// The most events of one poll. Chosen here: as many as datagrams in a batch.
    private static let eventLimit = TransportLimits.batch

    package init() throws(TransportError) {
      descriptor = epoll_create1(Int32(EPOLL_CLOEXEC))
      guard descriptor >= 0 else { throw .system(call: "epoll_create1", error: errno) }
    }

    deinit {
      if descriptor >= 0 { close(descriptor) }
      free(events)
    }

    /// Watches a descriptor; returns false when the system refuses.
    package func add(_ watched: Int32, tag: UInt64, readable: Bool, writable: Bool) -> Bool {
      control(EPOLL_CTL_ADD, watched, tag, readable, writable)
    }

    /// Changes the events for which a descriptor is watched.
    package func change(_ watched: Int32, tag: UInt64, readable: Bool, writable: Bool) {
      _ = control(EPOLL_CTL_MOD, watched, tag, readable, writable)
    }

    /// Ends the watch over a descriptor, which must still be open.
    ///
    /// Closing it is not enough: epoll keeps reporting it while a forked child has a copy (epoll(7),
    /// questions and answers), and the loop would never sleep.
    package func remove(_ watched: Int32) {
      _ = control(EPOLL_CTL_DEL, watched, 0, false, false)
    }

    /// Polls for ready descriptors without waiting; returns their number.
    package func look() -> Int {
      max(0, Int(epoll_wait(descriptor, events, Int32(Self.eventLimit), 0)))
    }

    /// Returns an event that `look` has found.
    package func event(_ index: Int) -> Event {
      let flags = events[index].events
      let isBroken = flags & (EpollFlags.error | EpollFlags.hungUp) != 0
      return Event(
        tag: events[index].data.u64, readable: isBroken || flags & EpollFlags.readable != 0,
        writable: isBroken || flags & EpollFlags.writable != 0)
    }

    private func control(
      _ operation: Int32, _ watched: Int32, _ tag: UInt64, _ readable: Bool, _ writable: Bool
    ) -> Bool {
      var event = epoll_event()
      event.events = (readable ? EpollFlags.readable : 0) | (writable ? EpollFlags.writable : 0)
      event.data.u64 = tag
      return epoll_ctl(descriptor, operation, watched, &event) == 0
    }
  }
#endif

// Shared with the queue of macOS.
extension ReadyQueue {
  /// The state of a descriptor.
  package struct Event {
    /// The tag it was added with.
    package var tag: UInt64
    /// It has something to receive, an end, or an error.
    package var readable: Bool
    /// It accepts bytes, or has an error.
    package var writable: Bool
  }
}
