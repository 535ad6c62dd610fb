// The system's buffers of a connection. Control groups of version 2 count them as the process's memory (`sock` in the kernel's
// admin guide, "Memory Interface Files").

import GrapevinePlatform

extension StreamSockets {
  /// Makes a TCP socket refuse writes while it has so many unsent bytes: `tcp_notsent_lowat` in the kernel's ip-sysctl.rst. Bytes
  /// that are in flight do not count, so a long path keeps its rate.
  package static func limitUnsent(of socket: Int32, to bytes: Int32) {
    SystemCalls.set(socket, Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT, to: bytes)
  }

  /// Fixes the size of the buffer for sending or for receiving. Linux doubles the value: socket(7), SO_SNDBUF.
  package static func limitBuffer(of socket: Int32, isSending: Bool, to bytes: Int32) {
    SystemCalls.set(socket, SOL_SOCKET, isSending ? SO_SNDBUF : SO_RCVBUF, to: bytes / 2)
  }

  /// Returns the bytes in both buffers: tcp(7) and unix(7), SIOCINQ and SIOCOUTQ; getsockopt(2) of macOS, SO_NREAD and SO_NWRITE.
  package static func bufferedBytes(of socket: Int32) -> Int {
    var (unread, unsent): (Int32, Int32) = (0, 0)
    #if os(Linux)
      _ = ioctl(socket, UInt(FIONREAD), &unread)
      _ = ioctl(socket, UInt(TIOCOUTQ), &unsent)
    #else
      var length = socklen_t(MemoryLayout<Int32>.size)
      getsockopt(socket, SOL_SOCKET, SO_NREAD, &unread, &length)
      getsockopt(socket, SOL_SOCKET, SO_NWRITE, &unsent, &length)
    #endif
    return Int(unread) + Int(unsent)
  }

  /// Makes closing reset a connection. Otherwise the system keeps its unsent bytes for minutes: socket(7), SO_LINGER.
  package static func discardOnClose(_ socket: Int32) {
    var value = linger(l_onoff: 1, l_linger: 0)
    setsockopt(socket, SOL_SOCKET, SO_LINGER, &value, socklen_t(MemoryLayout<linger>.size))
  }
}
