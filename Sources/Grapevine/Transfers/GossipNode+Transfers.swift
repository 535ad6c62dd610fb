// The public interface for messages that are longer than a datagram.

import GrapevineCore
import Synchronization

/// A large message of this node on its way.
///
/// ## Topics
///
/// ### Progress
///
/// - ``TransferUpdate``
/// - ``TransferFailure``
/// - ``TransferID``
public struct OutgoingTransfer: Sendable {
  /// Which message it is; receivers have the same number.
  public let id: TransferID
  /// Its progress and its outcome, from the beginning on. Ends with its completion, its cancellation or the node; a
  /// reader that falls far behind loses the oldest.
  public let updates: AsyncStream<TransferUpdate>
  private let node: GossipNode

  init(id: TransferID, updates: AsyncStream<TransferUpdate>, node: GossipNode) {
    self.id = id
    self.updates = updates
    self.node = node
  }

  /// Withdraws it: members that do not have all of it forget it.
  ///
  /// - Returns: False when all neighbours have it, or when the node has ended it already.
  @discardableResult
  public func cancel() async -> Bool { await node.cancelTransfer(id) }

  /// Waits until every neighbour has all of it, or it is cancelled or fails.
  ///
  /// - Returns: Whether every neighbour has it. Read either this or `updates`.
  public func handedOver() async -> Bool {
    for await update in updates {
      if case .completed = update { return true }
    }
    return false
  }
}

extension GossipNode {
  /// Updates of all large messages from now on, sent and received: progress in steps of about one per cent,
  /// completion, cancellation, failure. Ends when the node has left.
  ///
  /// Each read returns a new sequence. A reader that falls 1,024 updates behind loses the oldest.
  ///
  /// Every message that exceeds a datagram counts. One of up to 256 KiB travels in the log all the same: its sender gets one
  /// progress when it begins, and a receiver's `total` includes its topic and order. Up to 16 KiB it reports only its outcome.
  public nonisolated var transfers: AsyncStream<TransferUpdate> {
    client.wantsLongReports.store(true, ordering: .relaxed)
    return transferUpdates
  }

  /// Updates of the messages that travel as transfers anyway.
  package nonisolated var transferUpdates: AsyncStream<TransferUpdate> { client.transfers.subscribe() }

  /// Broadcasts bytes of any length up to `largeLimit` as a transfer, and returns a handle to watch and to cancel it.
  ///
  /// `broadcast` does the same with more than 256 KiB, without a handle.
  ///
  /// - Parameters:
  ///   - payload: One byte at least; copied once.
  ///   - topic: Up to 255 bytes of UTF-8; none for a message to all members.
  ///   - order: Its position among the ordered messages; later ones are delivered after it.
  /// - Throws: `BroadcastError.tooLarge`, `.topicTooLong`, `.empty`, `.notConnected`, or `CancellationError`; then it
  ///   was not sent.
  public nonisolated(nonsending) func transfer(
    _ payload: [UInt8], topic: String = "", order: MessageOrder = .unordered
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

  /// Cancels a large message. This node's own is cancelled wherever it is incomplete; another member's only
  /// here. Members that receive all of it before the withdrawal deliver it.
  ///
  /// - Returns: False when it is complete or not known, or when it is in the log and that has no room for its withdrawal.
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
    return try await retry { try $0.startTransfer(content, handling) }
  }
}

extension NodeClient {
  /// Begins a large message if there is room. An ordered one waits until all staged messages are accepted.
  func startTransfer(_ content: LargeContent, _ handling: LargeHandling) throws(BroadcastError) -> Attempt<
    TransferID
  > {
    do throws(BroadcastError) {
      guard handling.order == .unordered || takeStaged() else { return .mustWait(since: room.epoch) }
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
