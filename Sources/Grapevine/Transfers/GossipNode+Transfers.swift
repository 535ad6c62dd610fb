// The public interface for messages that are longer than a datagram.

import GrapevineCore
import Synchronization

/// A handle to follow or cancel a large message that this node is sending.
///
/// ## Topics
///
/// ### Progress
///
/// - ``TransferUpdate``
/// - ``TransferFailure``
/// - ``TransferID``
public struct OutgoingTransfer: Sendable {
  /// The id of the message. Receivers see the same id.
  public let id: TransferID
  /// The transfer's progress since it started, followed by its outcome.
  ///
  /// The stream finishes when the transfer completes or is cancelled, or when the node leaves. If you fall
  /// far behind, the oldest updates are dropped.
  public let updates: AsyncStream<TransferUpdate>
  fileprivate let node: GossipNode

  /// Cancels the transfer. Members that have received only part of the message discard it.
  ///
  /// - Returns: `false` if all neighbours have already received the message, or if the transfer is already
  ///   over.
  @discardableResult
  public func cancel() async -> Bool { await node.cancelTransfer(id) }

  /// Waits until every neighbour has received the whole message, or until the transfer is cancelled or fails.
  ///
  /// Use either this method or `updates`, but not both.
  ///
  /// - Returns: Whether every neighbour has received the message.
  public func handedOver() async -> Bool {
    for await update in updates {
      if case .completed = update { return true }
    }
    return false
  }
}

extension GossipNode {
  /// Future updates about all incoming and outgoing large messages: progress in steps of about 1 %,
  /// completion, cancellation and failure.
  ///
  /// Each access returns a new stream, which finishes when the node has left. If you fall 1,024 updates
  /// behind, the oldest updates are dropped.
  ///
  /// The stream covers every message that is larger than a datagram. A message of up to 256 KiB is sent
  /// through the message log rather than as a transfer: its sender reports progress only once, at the start,
  /// and a receiver's `total` includes the topic and the ordering data. For a message of up to 16 KiB, only
  /// the outcome is reported.
  public nonisolated var transfers: AsyncStream<TransferUpdate> {
    client.wantsLongReports.store(true, ordering: .relaxed)
    return transferUpdates
  }

  /// Updates of the messages that travel as transfers anyway.
  package nonisolated var transferUpdates: AsyncStream<TransferUpdate> { client.transfers.subscribe() }

  /// Broadcasts up to `largeLimit` bytes as a transfer, and returns a handle to follow or cancel it.
  ///
  /// `broadcast` also sends messages above 256 KiB as transfers, but returns no handle.
  ///
  /// - Parameters:
  ///   - payload: The message, at least one byte. The node copies it once.
  ///   - topic: The topic, up to 255 bytes of UTF-8. Omit it to reach all members.
  ///   - order: The ordering guarantee. Later ordered messages in the topic wait for this message, unless you
  ///     pass `.unordered`.
  /// - Throws: `BroadcastError.tooLarge`, `.topicTooLong`, `.empty` or `.notConnected`; or
  ///   `CancellationError`. In every case, the message was not sent.
  public nonisolated(nonsending) func transfer(
    _ payload: [UInt8], topic: String = "", order: MessageOrder = .fifo
  ) async throws -> OutgoingTransfer {
    // Subscribed before it begins, so that nothing is missed.
    let all = client.transfers.subscribe()
    let id = try await broadcastLarge(payload, LargeHandling(topic: Array(topic.utf8), order: order))
    let (updates, continuation) = AsyncStream.makeStream(
      of: TransferUpdate.self, bufferingPolicy: .bufferingNewest(128))
    let relay = Task {
      for await update in all where update.id == id {
        continuation.yield(update)
        if case .progress = update { continue }
        break
      }
      continuation.finish()
    }
    continuation.onTermination = { _ in relay.cancel() }
    return OutgoingTransfer(id: id, updates: updates, node: self)
  }

  /// Cancels a large message.
  ///
  /// If this node sent the message, it is cancelled on every member that has not received all of it. A member
  /// that receives the whole message before the cancellation still delivers it. If another member sent the
  /// message, it is cancelled only on this node.
  ///
  /// - Returns: `false` if the message is complete or unknown, or if it is in the message log and the log has
  ///   no space for the cancellation.
  @discardableResult
  public func cancelTransfer(_ id: TransferID) -> Bool { client.cancelTransfer(id) }

  /// Begins a large message as soon as there is room for it.
  nonisolated(nonsending) func broadcastLarge(_ payload: [UInt8], _ handling: LargeHandling) async throws
    -> TransferID
  {
    guard handling.topic.count <= 255 else { throw BroadcastError.topicTooLong }
    guard payload.count <= largeLimit else { throw BroadcastError.tooLarge(limit: largeLimit) }
    guard !payload.isEmpty else { throw BroadcastError.empty }
    guard let content = payload.withUnsafeBytes({ LargeContent(copying: $0) }) else {
      throw BroadcastError.wouldBlock
    }
    if handling.order != .unordered { try await flushStage() }
    return try await retry { try $0.startTransfer(content, handling) }
  }
}

extension NodeClient {
  /// Begins a large message if there is room.
  func startTransfer(_ content: LargeContent, _ handling: LargeHandling) throws(BroadcastError) -> Attempt<
    TransferID
  > {
    do throws(BroadcastError) {
      guard !inbox.wantsOwn || !waitsForOwnReaders else { return .mustWait(since: room.epoch) }
      let id: TransferID = try driver.broadcast(large: content, handling)
      echo(content, handling, id: id)
      return .done(id)
    } catch .wouldBlock {
      return .mustWait(since: room.epoch)
    }
  }

  func cancelTransfer(_ id: TransferID) -> Bool {
    defer { report() }
    return driver.cancelTransfer(id)
  }

  /// Has the core report on long messages, once the program has read `transfers`. Call it before messages are broadcast.
  func updateLongReports() { driver.effects.reportsLongMessages = wantsLongReports.load(ordering: .relaxed) }

  /// Sends updates about large messages to their readers.
  func reportTransfers() {
    for update in driver.takeTransferUpdates() {
      log?.add(update.logEntry)
      transfers.send(update)
    }
  }
}
