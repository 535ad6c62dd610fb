// The state and the limits of direct messages that are longer than a datagram.
//
// The receiver drives a transfer: it requests pieces when it has memory and buffer for them, detects losses and keeps
// the path. The sender only answers requests, so one copy of a question serves all members.

/// The bytes of a long message of this node.
struct Upload {
  let offer: Offer
  let bytes: [UInt8]
  /// The only receiver's conversation; nil for a question, which every member that received the offer may
  /// fetch.
  var conversation: Int?
  /// The number under which the outcome is reported, or the call of a question.
  var token: UInt64 = 0
  /// Whether success is reported, too.
  var reportsSuccess = true
  var deadline: Instant
  /// When the beginning of an answer replaces its unconfirmed offer.
  var fallbackAt: Instant = .never
  /// The number of pieces that the receiver has reported.
  var held = 0
}

/// Requested pieces that are not sent yet.
struct PendingPieces {
  let conversation: Int
  let upload: UInt64
  var pieces: Range<Int>
}

/// A long message of another member, while it arrives.
struct Download {
  let offer: Offer
  let arrival: DirectArrival
  /// The bytes received with the offer.
  let head: [UInt8]
  /// The message; only the pieces that `requests` holds are initialised.
  var bytes: [UInt8]
  var requests: PieceRequests
  /// The conversation with the sender; nil while that member is unknown.
  var conversation: Int?
  var deadline: Instant
  var isDelivered = false

  init(_ offer: Offer, _ arrival: DirectArrival, head: UnsafeRawBufferPointer, deadline: Instant) {
    (self.offer, self.arrival, self.head, self.deadline) = (offer, arrival, Array(head), deadline)
    bytes = [UInt8](unsafeUninitializedCapacity: offer.length) { _, count in count = offer.length }
    requests = PieceRequests(offer)
  }

  /// Copies a piece to its position.
  mutating func store(_ piece: UnsafeRawBufferPointer, at position: Range<Int>) {
    bytes.withUnsafeMutableBytes {
      UnsafeMutableRawBufferPointer(rebasing: $0[position]).copyMemory(from: piece)
    }
  }
}

/// The long messages in both directions. The arrays are empty, and need no memory, until one is used.
struct LongMessages {
  /// The longest message; 0 without `Configuration.transfers`.
  let limit: Int
  /// The bytes of all uploads at most, and those of all downloads.
  let memory: Int
  /// The memory up to which downloads are accepted at present.
  var room: Int = .max
  let pieceLength: Int
  /// The requested pieces of all downloads at most.
  let pieceBudget: Int

  var uploads: [Upload] = []
  var pending: [PendingPieces] = []
  var downloads: [Download] = []
  /// Whether a download may have pieces to request.
  var areRequestsDue = false
  /// The download that may request first: those of one sender share a path, and take turns.
  var turn = 0
  /// When timeouts are checked next.
  var checkAt = Instant.never

  /// Messages in each direction at most. Chosen here: the default of `DirectRules.outgoing`.
  static let countLimit = 256
  /// The maximum number of queued requests; others are dropped, and their senders retry. Chosen here: four
  /// for each upload.
  static let pendingLimit = 1_024
  /// The longest time between two checks. Chosen here: small beside the time in which failures are detected.
  static let checkInterval: Nanoseconds = 100_000_000
  /// The interval at which the delivery of a complete message is retried. Chosen here.
  static let retryInterval: Nanoseconds = 5_000_000

  init(_ configuration: Configuration, receiveWindow: Int) {
    limit = configuration.transfers?.limit ?? 0
    memory = configuration.transfers?.memory ?? 0
    pieceLength = configuration.datagramLimit - Offer.pieceOverhead
    // Chosen here: half of the receive buffer. Beside a flood that may be too much, and lost pieces are requested again.
    pieceBudget = min(max(8, receiveWindow / 2), PieceRequest.countLimit)
  }

  /// Returns the bytes of all messages at most.
  static func bytes(_ configuration: Configuration) -> Int { 2 * (configuration.transfers?.memory ?? 0) }

  func upload(_ number: UInt64) -> Int? { uploads.indices.first { uploads[$0].offer.upload == number } }

  func download(_ number: UInt64, in conversation: Int) -> Int? {
    downloads.indices.first {
      downloads[$0].offer.upload == number && downloads[$0].conversation == conversation
    }
  }

  /// The bytes of all downloads.
  var used: Int { downloads.reduce(0) { $0 + $1.bytes.count } }

  /// Returns whether another upload fits.
  func hasRoom(toUpload length: Int) -> Bool {
    uploads.count < Self.countLimit && uploads.reduce(length) { $0 + $1.offer.length } <= memory
  }

  /// Returns whether another download fits. One sender has half of the memory and of the count, or one message.
  ///
  /// - Parameter unread: The bytes of complete messages that the driver has not removed.
  func hasRoom(toDownload length: Int, from run: MemberID, unread: Int) -> Bool {
    let all = downloads.reduce(length + unread) { $0 + $1.bytes.count }
    let own = downloads.lazy.filter { $0.arrival.record.run == run }
    let ownBytes = own.reduce(length) { $0 + $1.bytes.count }
    return downloads.count < Self.countLimit && all <= min(memory, room) && own.count < Self.countLimit / 2
      && ownBytes <= max(length, memory / 2)
  }

  /// Schedules a check for `time` at the latest.
  mutating func check(by time: Instant) { checkAt = min(checkAt, time) }
}
