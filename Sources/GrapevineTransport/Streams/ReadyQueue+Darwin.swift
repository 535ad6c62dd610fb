// Which of many descriptors are ready, itself a descriptor that a loop can watch: kqueue on macOS.

#if canImport(Darwin)
  import Darwin

  /// Watches descriptors for one thread.
  package final class ReadyQueue {
    /// Readable while one of the watched is ready.
    package let descriptor: Int32
    private let events: UnsafeMutablePointer<kevent> = zeroed(eventLimit)

    /// The most events of one poll. Chosen here: as many as datagrams in a batch.
    private static let eventLimit = TransportLimits.batch

    package init() throws(TransportError) {
      descriptor = kqueue()
      guard descriptor >= 0 else { throw .system(call: "kqueue", error: errno) }
      _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    }

    deinit {
      if descriptor >= 0 { close(descriptor) }
      free(events)
    }

    /// Watches a descriptor; returns false when the system refuses.
    package func add(_ watched: Int32, tag: UInt64, readable: Bool, writable: Bool) -> Bool {
      control(watched, EVFILT_READ, tag, readable) && control(watched, EVFILT_WRITE, tag, writable)
    }

    /// Changes the events for which a descriptor is watched.
    package func change(_ watched: Int32, tag: UInt64, readable: Bool, writable: Bool) {
      _ = add(watched, tag: tag, readable: readable, writable: writable)
    }

    /// Ends the watch over a descriptor that is about to be closed, which does it by itself here (kqueue(2)).
    package func remove(_ watched: Int32) {}

    /// Polls for ready descriptors without waiting; returns their number.
    package func look() -> Int {
      var none = timespec()
      return max(0, Int(kevent(descriptor, nil, 0, events, Int32(Self.eventLimit), &none)))
    }

    /// Returns an event that `look` has found.
    package func event(_ index: Int) -> Event {
      let isEnd = events[index].flags & UInt16(EV_EOF) != 0
      return Event(
        tag: UInt64(UInt(bitPattern: events[index].udata)),
        readable: isEnd || events[index].filter == Int16(EVFILT_READ),
        writable: events[index].filter == Int16(EVFILT_WRITE))
    }

    private func control(_ watched: Int32, _ filter: Int32, _ tag: UInt64, _ isWanted: Bool) -> Bool {
      var change = kevent()
      change.ident = UInt(bitPattern: Int(watched))
      change.filter = Int16(filter)
      change.flags = UInt16(EV_ADD | (isWanted ? EV_ENABLE : EV_DISABLE))
      change.udata = UnsafeMutableRawPointer(bitPattern: UInt(tag))
      return kevent(descriptor, &change, 1, nil, 0, nil) == 0
    }
  }
#endif
