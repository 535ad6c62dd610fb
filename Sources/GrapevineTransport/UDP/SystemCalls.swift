// The system calls of datagrams, in one shape for every system.
//
// Linux moves a batch of messages in one call and cuts one message into equal datagrams (`UDP_SEGMENT`);
// elsewhere a loop does the first and nothing does the second. `GRAPEVINE_PORTABLE` builds the loop on Linux
// too, so that it can be tested there. Every call returns minus the error number when it fails.

import GrapevinePlatform
#if os(Linux)
  import CGrapevineLinux
#endif

/// One message of a batch, and how the kernel moves batches.
#if os(Linux)
  typealias Message = gv_message
#else
  struct Message {
    var header = msghdr()
    var length: UInt32 = 0
  }
#endif

/// A call that moves up to so many messages: socket, messages, count.
typealias MessageCall = @Sendable (Int32, UnsafeMutablePointer<Message>, Int) -> Int32

package enum SystemCalls {
  #if canImport(Darwin) || canImport(Musl)
    package static let datagramSocketType = SOCK_DGRAM
    static let streamSocketType = SOCK_STREAM
  #else
    package static let datagramSocketType = Int32(SOCK_DGRAM.rawValue)
    static let streamSocketType = Int32(SOCK_STREAM.rawValue)
  #endif

  /// The flag of a send with which a broken socket is an error, and no signal that ends the process. Darwin's
  /// `SO_NOSIGPIPE` would not do: it cannot be set once the peer has closed (XNU, `sosetoptlock`).
  package static let noSignal: Int32 = Int32(MSG_NOSIGNAL)

  /// Returns the system's text for an error number.
  package static func text(ofError error: Int32) -> String {
    withUnsafeTemporaryAllocation(of: CChar.self, capacity: 128) { buffer in
      buffer.initialize(repeating: 0)
      guard let base = buffer.baseAddress, strerror_r(error, base, buffer.count) == 0 else {
        return "unknown error"
      }
      return String(cString: base)
    }
  }

  /// Makes a descriptor close on exec and never block; returns false when the system refuses.
  static func prepare(_ descriptor: Int32) -> Bool {
    fcntl(descriptor, F_SETFD, FD_CLOEXEC) != -1
      && fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK) != -1
  }

  /// Sets an option of a socket, where the system knows it.
  static func set(_ descriptor: Int32, _ level: Int32, _ option: Int32, to value: Int32) {
    var value: Int32 = value
    setsockopt(descriptor, level, option, &value, socklen_t(MemoryLayout<Int32>.size))
  }

  #if os(Linux) && !GRAPEVINE_PORTABLE
    static let sendMessages: MessageCall = { gv_send_messages($0, $1, UInt32($2), 0) }
    static let receiveMessages: MessageCall = {
      gv_receive_messages($0, $1, UInt32($2), 0)
    }

    /// The bytes of control data that a message needs to be cut into segments.
    static let segmentSpace = gv_segment_space()

    static func supportsSegments(_ socket: Int32) -> Bool { gv_segment_supported(socket) != 0 }

    /// Makes the kernel cut the message into datagrams of `size` bytes.
    static func setSegment(
      _ header: inout msghdr, control: UnsafeMutableRawPointer, size: UInt16
    ) {
      gv_segment_set(&header, control, size)
    }

    /// Enables receiving a train of equal datagrams as one message; returns false when the system cannot.
    static func takeTrains(_ socket: Int32) -> Bool { gv_train_take(socket) != 0 }

    /// The bytes of control data that describe a received train.
    static let trainSpace = gv_train_space()

    /// Makes room for these before a message is received.
    static func prepareTrain(_ header: inout msghdr, control: UnsafeMutableRawPointer) {
      gv_train_prepare(&header, control)
    }

    /// Returns the length of each datagram but the last of a received train; 0 for a message that is one
    /// datagram.
    static func trainSegment(_ header: inout msghdr) -> Int { Int(gv_train_segment(&header)) }

    static func receiveDrops(_ socket: Int32) -> Int { Int(gv_receive_drops(socket)) }

    /// Makes the C library return the memory of large messages to the system; for programs that run for
    /// years.
    package static func giveBackMemory() { gv_give_back_memory() }
  #else
    static let sendMessages: MessageCall = { socket, messages, count in
      // On Darwin, a socket that the system has reclaimed would raise SIGPIPE (XNU, `sosendcheck`).
      for index in 0..<count where sendmsg(socket, &messages[index].header, noSignal) < 0 {
        return index > 0 ? Int32(index) : -errno
      }
      return Int32(count)
    }
    static let receiveMessages: MessageCall = { socket, messages, count in
      for index in 0..<count {
        let length = recvmsg(socket, &messages[index].header, 0)
        guard length >= 0 else { return index > 0 ? Int32(index) : -errno }
        messages[index].length = UInt32(length)
      }
      return Int32(count)
    }
    static let segmentSpace = 0
    static func supportsSegments(_ socket: Int32) -> Bool { false }
    static func setSegment(_ header: inout msghdr, control: UnsafeMutableRawPointer, size: UInt16) {}
    static func takeTrains(_ socket: Int32) -> Bool { false }
    static let trainSpace = 0
    static func prepareTrain(_ header: inout msghdr, control: UnsafeMutableRawPointer) {}
    static func trainSegment(_ header: inout msghdr) -> Int { 0 }
    static func receiveDrops(_ socket: Int32) -> Int { 0 }
    package static func giveBackMemory() {}
  #endif
}
