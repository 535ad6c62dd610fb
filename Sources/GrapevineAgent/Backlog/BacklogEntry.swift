// The entries of the backlog as records.
//
// The body of a message's record is  head topic payload.  Large payloads, gaps and the other events of commands are attached to
// a page of their own. A body that is shorter than a head names a file of the spool.

import GrapevineBacklog
import GrapevineControl

/// Something that waits for a reader.
enum BacklogEntry: Sendable {
  case message(HeardMessage)
  /// With the position from which a listener continues after it; nil when that has not changed.
  case gap(MessageLoss, position: Int?)
  case event(HandlerEvent)
  case spooled(CommandSpool.File)

  fileprivate final class Attachment: Sendable {
    let entry: BacklogEntry

    init(_ entry: BacklogEntry) { self.entry = entry }
  }

  /// The memory of an attachment besides its payload. Chosen here: the object, and the texts of an event.
  private static var attachmentBytes: Int { 512 }

  /// Returns a record that holds this entry without a copy.
  func attached(_ meter: BacklogMeter) -> SharedRecords {
    let length: Int =
      switch self {
      case .message(let message): message.content.count
      case .event(let event): event.input.count
      case .gap, .spooled: 0
      }
    return SharedBacklog.Page(
      length: 0, meter, attaching: Attachment(self), of: length + Self.attachmentBytes
    )
    .append(length: 0) { _ in }
  }
}

extension SharedBacklog {
  mutating func append(_ file: CommandSpool.File, _ meter: BacklogMeter) -> SharedRecords {
    append(length: MemoryLayout.size(ofValue: file), meter) {
      $0.storeBytes(of: file, as: CommandSpool.File.self)
    }
  }

  mutating func append(_ message: HeardMessage, _ meter: BacklogMeter) -> SharedRecords {
    guard message.content.isCopied else { return BacklogEntry.message(message).attached(meter) }
    var (head, topic): (HeardMessage.Head, String) = (message.head, message.topic ?? "")
    head.topicLength = UInt16(topic.utf8.count)
    return append(length: head.payloadOffset + message.content.count, meter) { body in
      body.storeBytes(of: head, as: HeardMessage.Head.self)
      topic.withUTF8 { body.copy(UnsafeRawBufferPointer($0), to: HeardMessage.Head.size) }
      message.content.withUnsafeBytes { body.copy($0, to: head.payloadOffset) }
    }
  }
}

extension SharedRecords {
  /// The entry of the first record.
  var entry: BacklogEntry {
    if let object = page.attachment { return unsafeDowncast(object, to: BacklogEntry.Attachment.self).entry }
    return withFirst { body in
      guard body.count >= HeardMessage.Head.size else {
        return .spooled(body.loadUnaligned(as: CommandSpool.File.self))
      }
      let head: HeardMessage.Head = body.loadUnaligned(as: HeardMessage.Head.self)
      let topic = UnsafeRawBufferPointer(rebasing: body[HeardMessage.Head.size..<head.payloadOffset])
      return .message(
        HeardMessage(
          head: head, topic: topic.isEmpty ? nil : String(decoding: topic, as: UTF8.self),
          content: .stored(self, from: head.payloadOffset)))
    }
  }

  /// The loss that they stand for; nil for other entries.
  var gap: MessageLoss? { if page.attachment != nil, case .gap(let gap, _) = entry { gap } else { nil } }
}

extension HeardMessage.Head {
  fileprivate static var size: Int { MemoryLayout<Self>.size }
  fileprivate var payloadOffset: Int { Self.size + Int(topicLength) }
}

extension UnsafeMutableRawBufferPointer {
  fileprivate func copy(_ bytes: UnsafeRawBufferPointer, to offset: Int) {
    UnsafeMutableRawBufferPointer(rebasing: self[offset...]).copyMemory(from: bytes)
  }
}
