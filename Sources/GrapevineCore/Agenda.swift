// The kinds of messages that are due on a link.

/// A set of kinds of messages. No `OptionSet`: its generic operations are slow in debug builds.
struct Agenda: Equatable {
  private var bits: UInt16 = 0

  static var none: Agenda { Agenda() }
  static var acknowledgement: Agenda { Agenda(bits: 1) }
  static var digest: Agenda { Agenda(bits: 2) }
  /// News about members.
  static var news: Agenda { Agenda(bits: 4) }
  /// A short control message, such as a probe, a PRUNE, a receipt or a request.
  static var control: Agenda { Agenda(bits: 8) }

  /// A digest, a request, a PRUNE or a GRAFT of the system lane.
  static var systemControl: Agenda { Agenda(bits: 256) }

  /// Broadcasts of both lanes, and those of the system lane. The kinds of payload follow in the order of their priority.
  static var messages: Agenda { Agenda(bits: 16 | 128) }
  static var applicationMessages: Agenda { Agenda(bits: 16) }
  static var systemMessages: Agenda { Agenda(bits: 128) }
  /// Tuples that neighbours lack, and what comparisons of maps need. Writes of tuples are broadcasts.
  static var tuples: Agenda { Agenda(bits: 32) }
  /// Fragments of large messages.
  static var fragments: Agenda { Agenda(bits: 64) }

  /// All of the system lane.
  static var system: Agenda { Agenda(bits: 128 | 256) }
  /// Messages and tuples: the payload that may use the whole window.
  static var records: Agenda { Agenda(bits: 16 | 32 | 128) }
  static var payload: Agenda { Agenda(bits: 16 | 32 | 64 | 128) }

  /// The frames of other payload after which a kind that waits has one. Chosen here: nobody starves, and the priorities
  /// hold for all but a sixteenth.
  static var turnFrames: UInt64 { 16 }

  var isEmpty: Bool { bits == 0 }

  /// Of kinds of payload, that with the highest priority.
  var first: Agenda { has(.messages) ? .messages : Agenda(bits: bits & (~bits &+ 1)) }

  /// Whether any of some kinds is in the set.
  @inline(__always)
  func has(_ kinds: Agenda) -> Bool { bits & kinds.bits != 0 }

  @inline(__always)
  static func | (left: Agenda, right: Agenda) -> Agenda { Agenda(bits: left.bits | right.bits) }
  @inline(__always)
  static func & (left: Agenda, right: Agenda) -> Agenda { Agenda(bits: left.bits & right.bits) }
  @inline(__always)
  static func - (left: Agenda, right: Agenda) -> Agenda { Agenda(bits: left.bits & ~right.bits) }
  @inline(__always)
  static func |= (left: inout Agenda, right: Agenda) { left.bits |= right.bits }
}

/// When the timed messages of a link are due. The agenda and the node's deadline both follow from these.
struct LinkTimers {
  var acknowledgement: Instant
  var digest: Instant
  /// When payload may be sent that waits for pacing. The engines know what waits, so `due` does not name it.
  var pacing: Instant
  var coordinates = Instant.never

  /// When the link needs a flush at the latest.
  var deadline: Instant {
    @inline(__always) get { min(min(acknowledgement, digest), min(coordinates, pacing)) }
  }

  /// Returns the kinds that are due.
  @inline(__always)
  func due(at now: Instant) -> Agenda {
    var agenda = Agenda.none
    if acknowledgement <= now { agenda |= .acknowledgement }
    if digest <= now { agenda |= .digest }
    if coordinates <= now { agenda |= .control }
    return agenda
  }
}
