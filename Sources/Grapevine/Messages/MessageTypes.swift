// Explains typed messages that reach no reader, or the reader of another type.

import GrapevineCore
import GrapevineTransport
import Synchronization

/// The types that one node sends and reads. The program's types bound its memory.
final class MessageTypes: Sendable {
  private struct State {
    var known: Set<ObjectIdentifier> = []
    /// The latest type of each derived tag.
    var owners: [String: Any.Type] = [:]
    /// By tag, the failures so far, and the earliest time of the next notice.
    var failures: [String: (count: Int, quietUntil: Instant)] = [:]
  }

  /// The least time between two notices about one tag. Chosen here: a deploy gives a few lines.
  private static let interval: Nanoseconds = 60_000_000_000

  private let notices: Feed<Notice>?
  private let state = Mutex(State())
  /// The last known type, so that a flood of one type takes no lock.
  private let latest = Atomic<ObjectIdentifier?>(nil)

  init(notices: Feed<Notice>?) { self.notices = notices }

  /// The messages that could not be decoded.
  var failureCount: UInt64 { state.withLock { UInt64($0.failures.values.reduce(0) { $0 + $1.count }) } }

  /// Records a type whose tag was just read, and reports a second type with the same derived tag.
  func didUse(_ type: Any.Type) {
    let id = ObjectIdentifier(type)
    guard latest.load(ordering: .relaxed) != id else { return }
    let notice: Notice? = state.withLock { state in
      latest.store(id, ordering: .relaxed)
      guard state.known.insert(id).inserted, let tag = DefaultTags.derived(for: type),
        let other = state.owners.updateValue(type, forKey: tag)
      else { return nil }
      var notice = Notice(.tagShared, name: tag)
      notice.subject = "\(String(reflecting: other)) and \(String(reflecting: type))"
      return notice
    }
    if let notice { notices?.send(notice) }
  }

  /// Counts a message that is skipped, and reports it.
  func didFail(tag: String, from sender: MemberID, _ error: any Error) {
    let now: Instant = MonotonicClock.now()
    let count: Int? = state.withLock { state in
      let (count, quietUntil): (Int, Instant) = state.failures[tag] ?? (0, now)
      state.failures[tag] = (count + 1, now < quietUntil ? quietUntil : now + Self.interval)
      return now < quietUntil ? nil : count + 1
    }
    guard let count else { return }
    var notice = Notice(.undecodable, name: tag, cause: "\(error)")
    (notice.member, notice.count) = (sender, count)
    notices?.send(notice)
  }
}

extension GossipNode {
  /// Encodes something that this node sends.
  @inlinable
  nonisolated func encode<Content: MessageContent>(_ content: Content) throws(CodingFailure) -> EncodedMessage
  {
    let message: EncodedMessage = try content.encodedMessage()
    if message.isTagged { didEncode(Content.self) }
    return message
  }

  @usableFromInline
  nonisolated func didEncode(_ type: Any.Type) { client.inbox.types.didUse(type) }
}

extension Notice.Kind {
  /// A message from `member` with the type tag `name` could not be decoded, and was skipped. This typically
  /// happens during a deploy that changes the type. `count` is the total for that tag, and each tag is
  /// reported at most once a minute.
  ///
  /// Make new fields optional, and deploy a new enum case to every member before any member sends it.
  public static let undecodable: Notice.Kind = Notice.Kind("undecodable") { notice in
    """
    skipped a message with the tag \(notice.quotedName) from \(notice.member?.description ?? "a member") \
    that cannot be decoded, \(notice.count ?? 1) so far: \(notice.subject ?? "it is malformed"). Make new \
    fields optional, and deploy a new enum case everywhere before you send it
    """
  }

  /// This node sends or reads two message types with the same name, such as `Cart.Deleted` and
  /// `User.Deleted`. Both use the tag `name`, so the readers of each type also receive messages of the other
  /// type.
  ///
  /// Declare a `static let tag` in one of the types.
  public static let tagShared: Notice.Kind = Notice.Kind("tagShared") { notice in
    """
    \(notice.subject ?? "two types") share the tag \(notice.quotedName), so readers of each type receive \
    both: declare a `static let tag` in one of the types
    """
  }
}
