// The flags of epoll(7) as numbers: glibc declares them as an enumeration, and musl as macros.

#if os(Linux)
  /// The values of linux/eventpoll.h.
  enum EpollFlags {
    static var readable: UInt32 { 0x1 }
    static var writable: UInt32 { 0x4 }
    static var error: UInt32 { 0x8 }
    static var hungUp: UInt32 { 0x10 }
    static var edgeTriggered: UInt32 { 1 << 31 }
  }
#endif
