// Notices about messages that the application may miss, or receive twice.

import GrapevineCore

extension Notice.Kind {
  /// A loop over a `Topic` ended because the node could not subscribe. `name` has the topic and the cause.
  public static let topicRefused = Notice.Kind("topicRefused") { notice in
    "this node cannot subscribe to the topic \(notice.label)"
  }

  /// The node had fetched messages of its absence before the program subscribed to their topic, `name`.
  public static let subscribedLate: Notice.Kind = Notice.Kind("subscribedLate") { notice in
    "the subscription to \(notice.quotedName) may lack messages from this node's absence, which arrived before it began: "
      + "if you need them, subscribe before the node joins (--topic of agents)"
  }

  /// The application has stopped reading messages, and misses those that arrive from now on.
  public static let notReading = Notice.Kind("notReading") { _ in
    "the application reads no messages: the node continues without it, and gap events will report what it misses"
  }

  /// The file that records handled messages is damaged. `name` is its new name.
  public static let messagesDamaged = Notice.Kind("messagesDamaged") { notice in
    "the data directory's file of messages is damaged and called \(notice.label) now: messages of the last run may be delivered again"
  }
}

extension NodeDriver {
  /// Adds a notice if a new subscription comes too late for the messages of an absence.
  func didSubscribe(to topic: [UInt8], isPrefix: Bool = false) {
    guard node.takeMissed(topic, isPrefix: isPrefix) else { return }
    effects.add(Notice(.subscribedLate, name: String(decoding: topic, as: UTF8.self)))
  }
}
