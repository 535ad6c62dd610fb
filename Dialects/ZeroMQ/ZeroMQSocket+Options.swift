// Options of a socket: to be set before it binds or connects, unless said otherwise.

import CGrapevineZeroMQ

extension ZeroMQSocket {
  /// How long waiting messages are kept after `close`; nil for as long as the context lives.
  package func setLinger(milliseconds: Int32?) throws(ZeroMQError) {
    try set(ZMQ_LINGER, milliseconds ?? -1, "linger")
  }

  /// Messages that wait at most on either side of a connection, in each direction; 0 for no limit.
  package func setHighWaterMark(sending: Int32, receiving: Int32) throws(ZeroMQError) {
    try set(ZMQ_SNDHWM, sending, "send limit")
    try set(ZMQ_RCVHWM, receiving, "receive limit")
  }

  /// Whether a ROUTER says when it cannot send, in place of dropping the message.
  package func setRouterMandatory(_ isMandatory: Bool) throws(ZeroMQError) {
    try set(ZMQ_ROUTER_MANDATORY, isMandatory ? 1 : 0, "router mandatory")
  }

  /// Whether messages wait for connections that are made, and are dropped with one that is lost.
  package func setImmediate(_ isImmediate: Bool) throws(ZeroMQError) {
    try set(ZMQ_IMMEDIATE, isImmediate ? 1 : 0, "immediate")
  }

  /// Asks the other end for a sign of life so often, and gives it up when none comes within the timeout; 0 for never.
  package func setHeartbeat(intervalMilliseconds: Int32, timeoutMilliseconds: Int32) throws(ZeroMQError) {
    try set(ZMQ_HEARTBEAT_IVL, intervalMilliseconds, "heartbeat interval")
    try set(ZMQ_HEARTBEAT_TIMEOUT, timeoutMilliseconds, "heartbeat timeout")
  }

  /// The time that a handshake may take; 0 for no limit.
  package func setHandshakeLimit(milliseconds: Int32) throws(ZeroMQError) {
    try set(ZMQ_HANDSHAKE_IVL, milliseconds, "handshake interval")
  }

  /// The time between attempts to connect, which doubles up to `limit`; without, it stays.
  package func setReconnect(milliseconds: Int32, limit: Int32 = 0) throws(ZeroMQError) {
    try set(ZMQ_RECONNECT_IVL, milliseconds, "reconnect interval")
    try set(ZMQ_RECONNECT_IVL_MAX, limit, "reconnect limit")
  }

  /// The longest part of a message, in bytes; the sender of a longer one is disconnected. Nil for no limit.
  package func setMessageLimit(_ bytes: Int64?) throws(ZeroMQError) {
    var value = bytes ?? -1
    try set(ZMQ_MAXMSGSIZE, &value, MemoryLayout<Int64>.size, "message limit")
  }

  /// Whether IPv6 addresses are understood beside IPv4.
  package func setIPv6(_ isOn: Bool) throws(ZeroMQError) { try set(ZMQ_IPV6, isOn ? 1 : 0, "IPv6") }

  /// A property that peers are told in the handshake; its name starts with `X-`. Not over `inproc`.
  package func setMetadata(_ name: String, _ value: String) throws(ZeroMQError) {
    try set(ZMQ_METADATA, text: "\(name):\(value)", "metadata")
  }

  /// Makes later endpoints speak CURVE as a server with these keys; nil ends that.
  package func setCurveServer(_ keys: CurveKeys?) throws(ZeroMQError) {
    if let keys { try set(ZMQ_CURVE_SECRETKEY, text: keys.secret.text, "CURVE secret key") }
    try set(ZMQ_CURVE_SERVER, keys == nil ? 0 : 1, "CURVE server")
  }

  /// Makes later connections speak CURVE with these keys, to a server with this public key.
  package func setCurveClient(_ keys: CurveKeys, server: CurvePublicKey) throws(ZeroMQError) {
    try set(ZMQ_CURVE_SERVERKEY, text: server.text, "CURVE server key")
    try set(ZMQ_CURVE_PUBLICKEY, text: keys.publicKey.text, "CURVE public key")
    try set(ZMQ_CURVE_SECRETKEY, text: keys.secret.text, "CURVE secret key")
  }

  /// The domain of authentication requests for endpoints that are bound later; nil admits all clients.
  ///
  /// Only in a context that has a handler of such requests, as `ZeroMQContext.admit` starts it.
  package func setAuthenticationDomain(_ domain: String?) throws(ZeroMQError) {
    // The library takes no empty one once another was set.
    try set(ZMQ_ZAP_DOMAIN, text: domain ?? "open", "ZAP domain")
  }

  /// A descriptor that becomes readable when `hasMessage` may have changed.
  ///
  /// It says so once: after it did, and after every `send` and `receive`, the state must be asked for again.
  package var descriptor: Int32 {
    get throws(ZeroMQError) { try integer(of: ZMQ_FD, "descriptor") }
  }

  /// Whether a message can be received now; false for a closed socket.
  package var hasMessage: Bool { ((try? integer(of: ZMQ_EVENTS, "events")) ?? 0) & ZMQ_POLLIN != 0 }

  // MARK: Setting and getting

  func set(_ option: Int32, _ value: Int32, _ name: String) throws(ZeroMQError) {
    var value = value
    try set(option, &value, MemoryLayout<Int32>.size, name)
  }

  private func set(_ option: Int32, text: String, _ name: String) throws(ZeroMQError) {
    try set(option, text, text.utf8.count, name)
  }

  private func set(
    _ option: Int32, _ value: UnsafeRawPointer, _ length: Int, _ name: String
  ) throws(ZeroMQError) {
    guard handle != nil else { throw .terminated }
    guard zmq_setsockopt(handle, option, value, length) == 0 else {
      let isCurve = (ZMQ_CURVE_SERVER...ZMQ_CURVE_SERVERKEY).contains(option)
      if isCurve, zmq_has("curve") == 0 { throw .curveMissing }
      throw .last("setting \(name)")
    }
  }

  private func integer(of option: Int32, _ name: String) throws(ZeroMQError) -> Int32 {
    guard handle != nil else { throw .terminated }
    var value: Int32 = 0
    var length = MemoryLayout<Int32>.size
    while zmq_getsockopt(handle, option, &value, &length) != 0 {
      if zmq_errno() != EINTR { throw .last("asking for \(name)") }
    }
    return value
  }

  func string(of option: Int32, _ name: String) throws(ZeroMQError) -> String {
    guard handle != nil else { throw .terminated }
    var bytes = [UInt8](repeating: 0, count: 1_024)
    var length = bytes.count
    guard zmq_getsockopt(handle, option, &bytes, &length) == 0 else { throw .last("asking for \(name)") }
    return String(decoding: bytes.prefix(max(0, length - 1)), as: UTF8.self)
  }
}
