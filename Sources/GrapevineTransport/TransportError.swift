// Errors when a transport or an event loop is made, with texts that include a remedy.

import GrapevineCore

/// Why a transport or an event loop could not be made or used; nothing is left open when it is thrown.
@nonexhaustive
public enum TransportError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The address to bind to could not be understood.
  case address(AddressError)
  /// Another process is bound to this address and port.
  case addressInUse(Endpoint)
  /// No interface of this machine has this address.
  case addressNotAvailable(Endpoint)
  /// The address is link-local, and its interface is missing or wrong.
  case interfaceMissing(Endpoint)
  /// The system does not allow this program to bind here.
  case notPermitted(Endpoint)
  /// The system has no support for the address's family (IPv4 or IPv6).
  case familyNotSupported(Endpoint)
  /// No node on Unix sockets can be in this directory. The reason includes the remedy.
  case directoryUnusable(path: String, reason: String)
  /// All ports of an in-memory network are in use.
  case noFreePort
  /// Any other system call that failed, with its error number.
  case system(call: String, error: Int32)

  /// One sentence with the cause, the place and the remedy.
  public var description: String {
    switch self {
    case .address(let error):
      error.description
    case .addressInUse(let endpoint) where endpoint.unixNumber != nil:
      "\(endpoint.text) is in use: stop the node that holds the number, or omit the number for a free one"
    case .addressInUse(let endpoint):
      "\(endpoint.text) is in use: stop the program that holds port \(endpoint.port), or bind to port 0 for a free one"
    case .addressNotAvailable(let endpoint):
      "\(endpoint.text) is not an address of this machine: bind to an address that `ip address` lists, or to "
        + (endpoint.ipv4 == nil ? "[::]:\(endpoint.port)" : "0.0.0.0:\(endpoint.port)") + " for all of them"
    case .interfaceMissing(let endpoint):
      "\(endpoint.text) needs an interface of this machine: write it after the address, as in [fe80::1%eth0]:7946"
    case .notPermitted(let endpoint) where endpoint.unixNumber != nil:
      "not permitted to bind to \(endpoint.text): this user may not write to the directory; have its owner share it with a group"
    case .notPermitted(let endpoint):
      "not permitted to bind to \(endpoint.text): choose a port of 1024 or higher, or grant the program permission"
    case .familyNotSupported(let endpoint):
      "this machine has no \(endpoint.ipv4 == nil ? "IPv6" : "IPv4"), which \(endpoint.text) needs: bind to the other family"
    case .directoryUnusable(let path, let reason):
      "cannot create a node's socket in the directory \"\(path)\": \(reason)"
    case .noFreePort:
      "all 65535 ports of the in-memory network are bound: release a transport first"
    case .system(let call, let error):
      "\(call) failed: \(SystemCalls.text(ofError: error)) (error \(error))"
    }
  }
}
