// Endpoints of ZeroMQ for tests that run at the same time.

#if canImport(Glibc)
  import Glibc
#elseif canImport(Musl)
  import Musl
#else
  import Darwin
#endif
import TestSupport

/// An endpoint of one transport that no other test uses.
package func endpoint(_ transport: String) -> String {
  let number = UInt64.random(in: 0 ... .max)
  switch transport {
  case "ipc": return "ipc:///tmp/grapevine-\(number).socket"
  case "inproc": return "inproc://grapevine-\(number)"
  default: return "tcp://\(reservedAddress())"
  }
}

/// Removes the file that `ipc` leaves behind.
package func forget(_ endpoint: String) {
  if endpoint.hasPrefix("ipc://") { unlink(String(endpoint.dropFirst(6))) }
}
