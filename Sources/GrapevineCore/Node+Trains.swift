// Frames of a flood, which the system should get in few pieces.
//
// It accepts many datagrams at once if they are equally long (udp(7), UDP_SEGMENT), at a tenth of the cost. So on a fast link,
// messages of mixed lengths fill their frames: the last one is cut into slices, and a small rest is padded. Members of one host
// exchange frames that are longer than any network carries.

extension Node {
  /// Fills the rest of a frame behind which more messages wait.
  mutating func pad(_ slot: Int, _ writer: inout Writer) {
    let rest: Int = writer.remaining
    guard 1..<Broadcasts.leastCut ~= rest else { return }
    writer.skip(rest).initializeMemory(as: UInt8.self, repeating: MessageKind.padding, count: rest)
  }

  /// Writes a long frame, if only messages and fragments are due, and returns whether it did.
  @inline(never)
  mutating func writeLongFrame(_ slot: Int, _ agenda: Agenda, now: Instant, into effects: inout Effects)
    -> Bool
  {
    let payload: Agenda = .applicationMessages | .fragments
    guard agenda.has(payload), (agenda - payload - .acknowledgement).isEmpty, !limits.isOn,
      !compression.links.contains(slot)
    else { return false }
    var writer: Writer = beginFrame(slot, length: links[slot].longFrame, in: effects)
    var count: Int = 0
    if agenda.has(.fragments), isFragmentFirst(slot) {
      while writeFragment(slot, to: &writer, now: now) { count += 1 }
    }
    if agenda.has(.messages), count == 0 {
      count = writeMessages(slot, isLong: true, to: &writer, now: now)
    }
    while agenda.has(.fragments), writeFragment(slot, to: &writer, now: now) { count += 1 }
    guard writer.count > Frame.linkHeader else { return false }
    let hasProbe: Bool = count > 0 && addProbe(slot, to: &writer, now: now)
    finishFrame(slot, &writer, eliciting: count > 0, hasProbe: hasProbe, now: now, into: &effects)
    return true
  }

  /// Handles WINDOW and PADDING.
  mutating func onFlowControl(_ kind: UInt8, _ slot: Int, from cursor: inout Cursor) throws(DecodeError) {
    guard kind == MessageKind.window else {
      _ = try cursor.readBytes(UInt64(cursor.remaining))
      return
    }
    let endpoint: Endpoint = links[slot].endpoint
    links[slot].sent.grant = try WindowGrant(
      from: &cursor, port: configuration.host.has(endpoint) ? endpoint.port : nil)
  }

  /// Divides the receive buffer anew.
  @inline(never)
  mutating func surveyLinks(now: Instant, into effects: inout Effects) {
    guard let slot = links.window.survey(links.links, up: links.up, host: configuration.host, now: now) else {
      return
    }
    effects.add(Notice(.receiveBufferLimits, endpoint: links[slot].endpoint))
  }
}
