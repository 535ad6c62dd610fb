// Notices about messages that the application may miss, or get twice.

import GrapevineCore

extension Notice.Kind {
  /// A loop over a `Topic` ended because the node could not subscribe. `name` has the topic and the cause.
  public static let topicRefused = Notice.Kind("topicRefused") { notice in
    "this node cannot subscribe to the topic \(notice.label)"
  }

  /// The application takes no messages, and misses those that come from now on.
  public static let notReading = Notice.Kind("notReading") { _ in
    "the application takes no messages: the node goes on without it, and gap events will say what it misses"
  }

  /// The file of messages taken is damaged. `name` is its new name.
  public static let messagesDamaged = Notice.Kind("messagesDamaged") { notice in
    "the data directory's file of messages is damaged and called \(notice.label) now: messages of the last run may come again"
  }
}
