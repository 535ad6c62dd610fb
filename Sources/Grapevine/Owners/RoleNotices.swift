// The notices about roles, jobs and their state.

import GrapevineCore

extension Notice {
  /// The name in quotes: it is a user's text.
  package var quotedName: String { (name ?? "").debugDescription }

  /// The amount, in milliseconds when it is short and no whole number of seconds.
  package var timeText: String {
    let milliseconds: Nanoseconds = (amount ?? .zero).asNanoseconds / 1_000_000
    return milliseconds < 10_000 && milliseconds % 1_000 != 0 ? "\(milliseconds) ms" : amountText
  }

  /// Creates a notice about a key that has failed.
  package init(_ kind: Kind, name: String, cause: String, amount: Duration? = nil) {
    self.init(kind, name: name, amount: amount)
    subject = cause.excerpt.debugDescription
  }
}

extension Notice.Kind {
  /// This member has given up the role `name` after `amount`, while `count` instances still ran.
  public static let handoverTimedOut: Notice.Kind = Notice.Kind("handoverTimedOut") { notice in
    "\(notice.count ?? 0) of the instances of \(notice.quotedName) did not end within \(notice.timeText), and others "
      + "now take over their keys: let them end sooner, or raise handoverTimeout"
  }

  /// A tuple below `owners/` has the key of an offer, but is none; `name` is that key.
  public static let offerUnreadable: Notice.Kind = Notice.Kind("offerUnreadable") { notice in
    "the tuple \(notice.quotedName) is no offer of a role, and is ignored: remove it, and write nothing below owners/"
  }

  /// The other hosts of the role `name` have not accepted this member's offer, so it owns no key until they do.
  public static let offerRefused: Notice.Kind = Notice.Kind("offerRefused") { notice in
    "the other hosts of \(notice.quotedName) have not accepted this member's offer, so it runs no key: check that its clock is "
      + "not ahead, and that their maps of tuples have room"
  }

  /// Only `count` members offer the role `name`. That is below `leastMembers`, so this member runs no key.
  public static let tooFewHosts: Notice.Kind = Notice.Kind("tooFewHosts") { notice in
    "\(notice.quotedName) has only \(counted(notice.count ?? 0, "host")), which is below leastMembers, so this member runs no "
      + "key: start more hosts, or look for a partition"
  }

  /// Too few hosts of the role `name` have answered for `amount`, so this member has stopped its instances.
  public static let hostsUnreachable: Notice.Kind = Notice.Kind("hostsUnreachable") { notice in
    "this member has reached too few hosts of \(notice.quotedName) for \(notice.timeText), and has stopped its instances until "
      + "leastMembers answer: look for a partition"
  }

  /// The other hosts of the role `name` keep its state in another store, so this member has withdrawn its offer.
  public static let otherStore: Notice.Kind = Notice.Kind("otherStore") { notice in
    "the other hosts of \(notice.quotedName) keep its state in another store, so this member runs no key: give all hosts the same "
      + "database or file"
  }

  /// No second host of the role `name` can share this member's store.
  public static let storeUnshared: Notice.Kind = Notice.Kind("storeUnshared") { notice in
    "\(notice.quotedName) can have no host in another container: \(notice.subject ?? "")"
  }

  /// This member cannot use the store of the role `name` while other hosts can, and has left its keys to them.
  public static let storeUnreachable: Notice.Kind = Notice.Kind("storeUnreachable") { notice in
    "this member has left the keys of \(notice.quotedName) to hosts that reach the store, and offers again when it can: it has "
      + "failed with \(notice.subject ?? "")"
  }

  /// An update in the handler of `name` has left the time that was ringing, which does not ring again.
  public static let alarmCleared: Notice.Kind = Notice.Kind("alarmCleared") { notice in
    "the alarm of \(notice.quotedName) is cleared, since an update in alarm() has left the time that was ringing: "
      + "set max(next, .now) to ring again or nil to end, or use an AlarmValue"
  }

  /// The start of `name` has cleared or postponed a stored alarm, since its ``AlarmValue`` is not due then.
  public static let alarmCorrected: Notice.Kind = Notice.Kind("alarmCorrected") { notice in
    "the stored alarm of \(notice.quotedName) does not ring, since dueAt is nil or later: to keep the alarms of an earlier version, "
      + "copy `alarm` into the value when the entity starts"
  }

  /// The stored value of `name` has fields that this program does not know, and that its next save erases.
  public static let fieldsDropped: Notice.Kind = Notice.Kind("fieldsDropped") { notice in
    "the next save of \(notice.quotedName) erases fields that this program does not know (\(notice.subject ?? "")): conform their type "
      + "to StoredValue, which refuses such a key unless droppedFields lists them"
  }

  /// The stored values of the key or role `name` could not be searched for unknown fields.
  public static let fieldsUnchecked: Notice.Kind = Notice.Kind("fieldsUnchecked") { notice in
    "saves of \(notice.quotedName) may erase fields that this program does not know: \(notice.subject ?? "")"
  }

  /// The job `name` has failed, and starts again after `amount`.
  public static let jobFailed: Notice.Kind = Notice.Kind("jobFailed") { notice in
    "the job \(notice.quotedName) has failed with \(notice.subject ?? ""), and starts again in \(notice.timeText)"
  }

  /// The entity or job `name` has not ended within `amount`.
  public static let slowStop: Notice.Kind = Notice.Kind("slowStop") { notice in
    "\(notice.quotedName) has not stopped within \(notice.timeText), so its next instance may run beside it: let it end when "
      + "it is cancelled, or raise handoverTimeout"
  }
}
