// The document being written.
//
// Every value is written where it belongs at once, into one buffer. A container does not know how many items
// it will get, so it starts with a head of one byte that is filled in, and if need be widened, when the
// value that opened it is complete; then a map's pairs are also put in order. A stack of frames holds the
// values that are being encoded now: only the container of the top frame may write.
//
// The exception are nested containers and super encoders, which may be written to in any order and until
// their parent is complete. Each gets an output of its own, and its parent copies it in at the end.

/// Bytes in the making, and the values that are not complete yet.
final class CBOROutput {
  /// One value that is being encoded.
  struct Frame {
    /// The container that the value has asked for; `nothing` so far.
    enum Kind { case nothing, single, array, map }

    var kind = Kind.nothing
    /// Whether the keys so far are in order.
    var isSorted = true
    /// Tells this frame from others that were at the same height of the stack.
    let serial: UInt32
    /// Containers around the value.
    let depth: Int
    /// Where the value's bytes start, and its detached containers in their stack.
    let start: Int
    let firstDetached: Int
    /// Items written so far.
    var count = 0
    /// Where the last key starts.
    var lastKey: Int = 0
  }

  /// A container with an output of its own: the key it is written under, or the place in its array.
  struct Detached {
    let key: String?
    let place: Int
    let output: CBOROutput
  }

  // Exclusive access is not checked at run time, which took 40% of the time to encode: no access below spans
  // a call into the types being encoded.
  @exclusivity(unchecked) var bytes: [UInt8] = []
  /// The innermost value.
  @exclusivity(unchecked) var top: Frame
  /// The values around it, outermost first, each with the key of the next one if it is a map.
  @exclusivity(unchecked) var outer: [(frame: Frame, key: (any CodingKey)?)] = []
  @exclusivity(unchecked) var detached: [Detached] = []
  /// The first thing that went wrong where nothing could be thrown.
  @exclusivity(unchecked) private(set) var failure: CodingFailure?
  @exclusivity(unchecked) private var hasFailed: Bool = false
  let context: CodingContext?
  /// The path to the value that this output is for.
  private let prefix: [any CodingKey]
  @exclusivity(unchecked) private var serial: UInt32 = 1

  /// An output that continues after `bytes`, which it takes from the caller until `give(back:)`.
  init(taking bytes: inout [UInt8], context: CodingContext?) {
    self.context = context
    prefix = []
    top = Frame(serial: 1, depth: 0, start: bytes.count, firstDetached: 0)
    swap(&self.bytes, &bytes)
  }

  /// An output for a detached container at `path`.
  init(path: [any CodingKey], depth: Int, context: CodingContext? = nil) {
    self.context = context
    prefix = path
    top = Frame(serial: 1, depth: depth, start: 0, firstDetached: 0)
  }

  /// Returns the bytes to the caller.
  func give(back bytes: inout [UInt8]) { swap(&self.bytes, &bytes) }

  /// Encodes `value` as the whole document; nothing is written when it throws.
  func encodeDocument<T: Encodable>(_ value: T) throws(CodingFailure) {
    let start = bytes.count
    do {
      if !write(special: value) {
        try value.encode(to: CBOREncoder(output: self, frame: token))
      }
      try pop()
      guard bytes.count - start <= BinaryCoding.documentBytesMax else {
        throw CodingFailure(.tooLarge(bytes: bytes.count - start, limit: BinaryCoding.documentBytesMax))
      }
    } catch {
      bytes.removeSubrange(start...)
      top = .complete
      throw CodingFailure(thrown: error)
    }
  }
}

// MARK: - The stack of values

extension CBOROutput {
  /// Names a frame, so that a container can tell whether it may still write.
  struct Token {
    let level: Int32
    let serial: UInt32
  }

  /// The name of the top frame.
  var token: Token { Token(level: Int32(truncatingIfNeeded: outer.count), serial: top.serial) }

  /// Whether the frame is the top one. Only its container may write.
  @inline(__always)
  func isTop(_ token: Token) -> Bool { top.serial == token.serial && !hasFailed }

  /// Makes the frame's value a container, or a single value; records a failure when it cannot be.
  func open(_ token: Token, as kind: Frame.Kind) {
    guard isTop(token), top.kind == .nothing || top.kind == kind else {
      // The same keyed container may be asked for again: a subclass and its superclass share it.
      return fail(.misuse("a second container of another kind was asked for, or one out of turn"))
    }
    guard top.kind == .nothing else { return }
    top.kind = kind
    guard kind != .single else { return }
    guard top.depth < BinaryCoding.depthMax else {
      return fail(.tooDeep(limit: BinaryCoding.depthMax))
    }
    bytes.append(0)
  }

  func fail(_ reason: CodingFailure.Reason) {
    guard !hasFailed else { return }
    (failure, hasFailed) = (CodingFailure(reason, path: topPath), true)
  }

  /// Completes the top frame's value.
  func pop() throws {
    if hasFailed, let failure { throw failure }
    try close(top)
    top = outer.popLast()?.frame ?? .complete
  }

  /// Encodes `value` in a frame of its own, as the next item of the top frame.
  func write<T: Encodable>(nested value: T, key: (any CodingKey)? = nil) throws {
    let isContained = top.kind == .array || top.kind == .map
    outer.append((top, key))
    serial = max(1, serial &+ 1)
    top = Frame(
      serial: serial, depth: top.depth + (isContained ? 1 : 0), start: bytes.count,
      firstDetached: detached.count)
    try value.encode(to: CBOREncoder(output: self, frame: token))
    try pop()
  }

  /// The path to the value that is being encoded, for failures.
  var topPath: [String] { path(to: outer.count).map(\.stringValue) }

  /// The path to the value of the frame at `level`.
  func path(to level: Int) -> [any CodingKey] {
    prefix
      + outer.prefix(level).compactMap { frame, key in
        key ?? (frame.kind == .array ? PathKey(intValue: max(0, frame.count - 1)) : nil)
      }
  }
}

extension CBOROutput.Frame {
  /// The top frame after the end of the document. No token names it.
  static var complete: Self { Self(kind: .single, serial: 0, depth: 0, start: 0, firstDetached: 0, count: 1) }
}
