// The size of the table of links, which follows from the options.

extension Configuration {
  /// The maximum number of links: neighbours, pending handshakes, and links between gateways.
  var linkSlots: Int { viewSlots + bridgeSlots }

  /// The maximum number of links, without those between gateways.
  var viewSlots: Int { viewCapacity + Self.handshakeSlots }

  /// The number of handshakes that can be pending while the view is full.
  static var handshakeSlots: Int { 4 }

  private var bridgeSlots: Int {
    guard usesRegions, overlay == .hyParView else { return 0 }
    return min(Regions.bridgeLimit, SlotSet.limit - viewSlots)
  }
}
