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
  /// This member gave up the role `name` after waiting for `amount`, although `count` entities or jobs were
  /// still running. Other hosts take over their keys, so two instances may overlap.
  ///
  /// Make the instances stop sooner, or raise `handoverTimeout`.
  public static let handoverTimedOut: Notice.Kind = Notice.Kind("handoverTimedOut") { notice in
    """
    \(notice.count ?? 0) of the instances of \(notice.quotedName) did not stop within \(notice.timeText), \
    and other hosts are taking over their keys: make them stop sooner, or raise handoverTimeout
    """
  }

  /// The tuple `name` is under the prefix `owners/`, where members announce the roles that they host, but it
  /// is not a valid announcement (an offer). It is ignored.
  ///
  /// Remove the tuple, and do not write your own tuples under `owners/`.
  public static let offerUnreadable: Notice.Kind = Notice.Kind("offerUnreadable") { notice in
    """
    the tuple \(notice.quotedName) is not a valid offer to host a role, and is ignored: remove it, and do \
    not write under owners/
    """
  }

  /// The other hosts of the role `name` have not accepted the tuple with which this member offers to host the
  /// role. This member runs no entities or jobs of the role until they do.
  ///
  /// Check that this member's clock is not ahead, and that the other hosts have not reached their tuple
  /// limits.
  public static let offerRefused: Notice.Kind = Notice.Kind("offerRefused") { notice in
    """
    the other hosts of \(notice.quotedName) have not accepted this member's offer to host it, so this member \
    runs none of its keys: check that this member's clock is not ahead, and that the other hosts have room \
    for more tuples
    """
  }

  /// Only `count` members host the role `name`. That is below the quorum, `leastMembers`, so this member runs
  /// no entities or jobs of the role.
  ///
  /// Start more hosts, or look for a network partition.
  public static let tooFewHosts: Notice.Kind = Notice.Kind("tooFewHosts") { notice in
    """
    \(notice.quotedName) has only \(counted(notice.count ?? 0, "host")), fewer than the quorum \
    (leastMembers), so this member runs none of its keys: start more hosts, or look for a network partition
    """
  }

  /// This member cannot reach a quorum of the hosts of the role `name`: a majority, or `leastMembers` if you
  /// set it. It has paused its entities and jobs, and `grapevine owner` fails, until enough hosts are
  /// reachable.
  ///
  /// Look for a network partition, and restart hosts that have crashed. If the missing hosts are gone for good,
  /// run `grapevine forget --failed`, or call `Members.forget(_:)`.
  public static let hostsUnreachable: Notice.Kind = Notice.Kind("hostsUnreachable") { notice in
    """
    this member cannot reach a majority (or leastMembers) of the hosts of \(notice.quotedName), and has paused \
    its singleton work: look for a network partition, restart crashed hosts, or run 'grapevine forget --failed' if they \
    are gone for good
    """
  }

  /// The other hosts of the role `name` save its state in a different store, so this member has stopped
  /// hosting the role.
  ///
  /// Configure all hosts with the same database or file, and restart this member.
  public static let otherStore: Notice.Kind = Notice.Kind("otherStore") { notice in
    """
    the other hosts of \(notice.quotedName) save its state in another store, so this member runs none of its \
    keys: configure all hosts with the same database or file
    """
  }

  /// A host in another container could not safely share this member's store for the role `name`. This happens
  /// when a SQLite file is mounted on its own, or is part of the image.
  ///
  /// Mount the directory that contains the file into every container.
  public static let storeUnshared: Notice.Kind = Notice.Kind("storeUnshared") { notice in
    """
    the store of \(notice.quotedName) cannot be shared with a host in another container: \
    \(notice.subject ?? "")
    """
  }

  /// This member cannot reach the store of the role `name`, but other hosts can, so it has handed its
  /// entities and jobs over to them.
  ///
  /// Check this member's connection to the store. The member resumes hosting automatically when the store
  /// responds.
  public static let storeUnreachable: Notice.Kind = Notice.Kind("storeUnreachable") { notice in
    """
    this member cannot reach the store of \(notice.quotedName), and has handed its keys over to other hosts \
    until it can: the store failed with \(notice.subject ?? "")
    """
  }

  /// An update inside `alarm()` of the entity `name` left the alarm at the time that had just fired. An alarm
  /// does not fire twice for the same time, so it was cleared.
  ///
  /// Set the alarm to `max(next, .now)` to fire it again, or to `nil` to clear it. Alternatively, use an
  /// `AlarmValue`.
  public static let alarmCleared: Notice.Kind = Notice.Kind("alarmCleared") { notice in
    """
    the alarm of \(notice.quotedName) was cleared, because an update in alarm() left it at the time that had \
    just fired: set max(next, .now) to fire it again or nil to clear it, or use an AlarmValue
    """
  }

  /// When the entity `name` started, its stored alarm was cleared or postponed, because the `dueAt` of its
  /// ``AlarmValue`` is nil or later.
  ///
  /// To preserve alarms that an earlier version of your program set, copy `alarm` into the value when the
  /// entity starts.
  public static let alarmCorrected: Notice.Kind = Notice.Kind("alarmCorrected") { notice in
    """
    the stored alarm of \(notice.quotedName) was cleared or postponed, because dueAt is nil or later: to \
    preserve the alarms of an earlier version, copy `alarm` into the value when the entity starts
    """
  }

  /// The stored values of the entity or role `name` could not be checked for unknown fields, so a save may
  /// erase fields that another version of your program wrote.
  ///
  /// Fix the cause that the message names. A custom store must accept any `Codable` type, and `BinaryCoding`
  /// must be able to encode the value.
  public static let fieldsUnchecked: Notice.Kind = Notice.Kind("fieldsUnchecked") { notice in
    """
    saves of \(notice.quotedName) may erase fields that this program does not know, because it cannot check \
    for them: \(notice.subject ?? "")
    """
  }

  /// The job `name` threw an error. It restarts on the same member after `amount`.
  ///
  /// If the job keeps failing, fix the error that the message names.
  public static let jobFailed: Notice.Kind = Notice.Kind("jobFailed") { notice in
    "the job \(notice.quotedName) failed with \(notice.subject ?? ""), and restarts in \(notice.timeText)"
  }

  /// The entity or job `name` did not stop within `amount`, so its next instance may run at the same time.
  ///
  /// Make it return promptly when its task is cancelled, or raise `handoverTimeout`.
  public static let slowStop: Notice.Kind = Notice.Kind("slowStop") { notice in
    """
    \(notice.quotedName) has not stopped within \(notice.timeText), so its next instance may run at the same \
    time: make it return when it is cancelled, or raise handoverTimeout
    """
  }
}
