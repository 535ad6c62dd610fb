// Which transport a node's configuration stands for.

import GrapevineCore
import GrapevineTransport

extension GossipNode.Configuration {
  /// Opens the node's transport, without losses or layers.
  func openTransport() throws(TransportError) -> any DatagramTransport {
    if let network { return try network.bind(port: (try? Endpoint(bind))?.port ?? 0) }
    guard
      UnixAddress.isWritten(bind) == (transport == .unix) || UnixAddress.isWritten(bind) && transport == .udp
    else { throw .address(.otherKind(text: bind)) }
    if UnixAddress.isWritten(bind) { return try StreamTransport(bind: bind) }
    switch transport {
    case .udp:
      let socket = try UDPTransport(bind: bind, receiveBufferBytes: receiveBufferBytes)
      if !segmentOffload { socket.segmentOffload = false }
      return socket
    case .tcp, .unix:
      return try StreamTransport(bind: bind)
    case .udpOrTCP:
      return try FallbackTransport(
        bind: bind, receiveBufferBytes: receiveBufferBytes, segmentOffload: segmentOffload)
    }
  }
}

extension Configuration {
  /// Makes a node that bootstraps a cluster first wait for former members, unless it picks a new port at each start.
  mutating func awaitFormerMembers(at bind: String) {
    // Chosen here: members try an absent seed every second, and commands wait 3 s for an agent to become ready.
    if (try? Endpoint.resolve(bind))?.first?.port != 0 { bootstrapWait = .milliseconds(2_500) }
  }
}

extension GossipNode {
  /// Returns the endpoint of a contact; nil when it has a host name, which must be resolved.
  ///
  /// - Throws: `AddressError`, also when a node with this one's transport cannot reach it.
  nonisolated func contact(at text: String) throws(AddressError) -> Endpoint? {
    guard UnixAddress.isWritten(text) else {
      let endpoint = try Endpoint.ifNumeric(text)
      guard seat == nil else { throw .otherKind(text: text) }
      return endpoint
    }
    let address = try UnixAddress(text)
    guard let seat else { throw .otherKind(text: text) }
    if let directory = address.directory, !seat.isIn(directory) {
      throw .otherDirectory(text: text, directory: seat.directoryPath)
    }
    guard address.number != 0 else { throw .unreachable(text: text) }
    return Endpoint(unix: address.number)
  }

  /// Releases the node's number among Unix sockets, as `leave` does; for programs that exit without leaving.
  package nonisolated func releaseSeat() { seat?.release() }
}

extension GossipNode.Configuration {
  /// Uses what a transport offers for floods. A datagram limit below the default also holds on this host.
  mutating func use(_ transport: any TrainTransport) {
    transport.takeTrains()
    core.host.sendsTrains = transport.sendsTrains
    guard usesLongFrames, core.datagramLimit >= GrapevineCore.Configuration().datagramLimit,
      transport.takeLongDatagrams()
    else { return }
    core.host.endpoints = transport.localEndpoint.addresses
  }
}
