// A connection of the control socket on which requests to roles and their replies travel in any order.
//
// A client sends `VERB [ID [LENGTH [WORD...]]]`, followed by LENGTH bytes. The agent sends lines of JSON, and a line
// with `length` is followed by that many bytes. Payloads are therefore never escaped.

import Grapevine
import GrapevineConsole
import GrapevineControl

/// A line that a client has sent on a channel, and its payload.
struct ChannelFrame {
  let verb: String
  /// The request that it is about; 0 if it names none.
  let id: UInt64
  /// The words after the length.
  let words: ArraySlice<[UInt8]>
  /// A failure if the agent has skipped the payload because of its size.
  var payload: Result<[UInt8], ControlFailure> = .success([])
}

/// The agent's end of a channel. Use it only on the control socket's thread.
struct RequestChannel {
  private let answer: ControlAnswer
  private let node: GossipNode
  private var input: ControlInput = ControlInput()
  /// The frame whose payload is still arriving.
  private var incomplete: (frame: ChannelFrame, length: Int)?

  init(_ answer: ControlAnswer, of node: GossipNode) { (self.answer, self.node) = (answer, node) }

  /// Waits for more bytes, and returns false at the end of the client's input.
  ///
  /// - Throws: `CancellationError` when the client has disconnected.
  nonisolated(nonsending) mutating func receive() async throws -> Bool {
    guard let bytes = try await answer.server.receive(from: answer.client) else { return false }
    input.append(bytes[...])
    return true
  }

  /// Returns the next frame among the received bytes; nil until it is complete.
  ///
  /// - Throws: If a line is malformed, so that the start of the next frame is unknown.
  mutating func nextFrame() throws(ControlFailure) -> ChannelFrame? {
    if incomplete == nil { incomplete = try nextLine() }
    guard let length = incomplete?.length, input.count >= length else { return nil }
    if length > 0 { incomplete?.frame.payload = .success(input.take(length)) }
    return incomplete.take()?.frame
  }

  private mutating func nextLine() throws(ControlFailure) -> (frame: ChannelFrame, length: Int)? {
    let line: ArraySlice<UInt8>? = input.line
    guard line?.count ?? input.count <= ControlLine.lineLimit + 1 else {
      throw ControlFailure(ControlRequestLine.tooLong)
    }
    guard let line else { return nil }
    guard let words = ControlLine.words(of: line.dropLast()) else {
      throw ControlFailure(ControlLine.malformed)
    }
    input.skip(line.count)
    func word(_ index: Int) -> String {
      index < words.count ? String(decoding: words[index], as: UTF8.self) : "0"
    }
    guard !words.isEmpty, let id = UInt64(word(1)), let length = UInt32(word(2)) else {
      throw ControlFailure(
        "expected VERB [ID [LENGTH ...]] with whole numbers, but got \(quoted(Array(line)))")
    }
    var frame: ChannelFrame = ChannelFrame(verb: word(0), id: id, words: words.dropFirst(3))
    var message: DirectWords = DirectWords()
    message.length = Int(length)
    do { return (frame, try node.checkedLength(message)) } catch {
      input.skip(message.length)
      frame.payload = .failure(error)
      return (frame, 0)
    }
  }
}

// Writing to a channel, on the control socket's thread. Lines of one turn of that thread share a system call.
extension ControlAnswer {
  /// Queues a line, and the payload that follows it.
  func queue(payload: [UInt8]? = nil, _ fields: (inout JSONWriter) -> Void) {
    var writer: JSONWriter = JSONWriter()
    writer.object { object in
      fields(&object)
      if let payload { object.field("length", payload.count) }
    }
    server.assumeIsolated { [line = writer.bytes] in $0.queue(line, payload ?? [], to: client) }
  }

  /// Discards the client's further input, so that `RequestChannel.receive` returns false.
  func endInput() { server.assumeIsolated { $0.endInput(of: client) } }
}
