// Notices about messages that the application may miss, or receive twice.

import GrapevineCore

extension Notice.Kind {
  /// A loop over a topic ended because the node could not subscribe. `name` contains the topic and the cause.
  ///
  /// Fix the cause that the message names. For example, shorten the topic to 255 bytes, or unsubscribe from
  /// unused topics.
  public static let topicRefused: Notice.Kind = Notice.Kind("topicRefused") { notice in
    "this member cannot subscribe to the topic \(notice.label)"
  }

  /// This member caught up on the messages that it missed while offline before your program subscribed to the
  /// topic `name`, so the subscription may be missing some of them.
  ///
  /// If you need those messages, subscribe before the node joins. For an agent, use `--topic`.
  public static let subscribedLate: Notice.Kind = Notice.Kind("subscribedLate") { notice in
    """
    the subscription to \(notice.quotedName) may be missing messages sent while this member was offline, \
    because they arrived before it began: if you need them, subscribe before the node joins (agents: \
    --topic)
    """
  }

  /// Your program has stopped reading messages. The node no longer waits for it, and drops new messages
  /// once the program's queue is full. That queue holds 32 MiB, or less with a memory limit.
  ///
  /// Look for a message loop that is blocked. Gap events report any messages that the program missed.
  public static let notReading: Notice.Kind = Notice.Kind("notReading") { _ in
    """
    the application has stopped reading messages, so the node no longer waits for it: look for a blocked \
    message loop. If its queue overflows, gap events will report the missed messages
    """
  }

  /// The file in the data directory that records which messages were handled is damaged. It was renamed to
  /// `name`.
  ///
  /// Expect messages from before the restart to be delivered again, and check the disk.
  public static let messagesDamaged: Notice.Kind = Notice.Kind("messagesDamaged") { notice in
    """
    the record of handled messages in the data directory is damaged and was renamed to \(notice.label): \
    messages from before the restart may be delivered again
    """
  }
}

extension NodeDriver {
  /// Adds a notice if a new subscription comes too late for the messages of an absence.
  func didSubscribe(to topic: [UInt8], isPrefix: Bool = false) {
    guard node.takeMissed(topic, isPrefix: isPrefix) else { return }
    effects.add(Notice(.subscribedLate, name: String(decoding: topic, as: UTF8.self)))
  }
}
