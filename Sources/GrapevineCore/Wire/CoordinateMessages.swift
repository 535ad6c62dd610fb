// Network coordinates: the positions from which round trips are estimated.
//
//   COORDINATES  count(1)  count x [id(8) run(1) number(1) x(2) y(2) z(2) height(2) adjustment(2) error(1)]
//
// `run` is the lowest byte of the member's run, and `number` counts the positions that this run has announced. Lengths
// are in units of 2^15 ns, and all but the height are signed. The error is in 128ths of the round trip.

extension MessageKind {
  /// Positions of members. Only for members with `Extensions.coordinates` in their handshake.
  static let coordinates: UInt8 = 0x1c
}

extension Extensions {
  /// `MessageKind.coordinates`.
  static let coordinates = Extensions(rawValue: 8)
}

/// A position in its wire format, which cannot represent invalid values such as infinity.
struct ToldPosition: BitwiseCopyable, Equatable {
  var x: Int16 = 0
  var y: Int16 = 0
  var z: Int16 = 0
  var height: UInt16 = 0
  var adjustment: Int16 = 0
  var error: UInt8 = 0

  /// Milliseconds of one unit.
  private static let unit = 0.032768
  /// The greatest error.
  private static let errorLimit = UInt8(Position.greatestError * 128)

  init() {}

  /// Rounds a position to the nearest one that can be encoded.
  init(_ position: Position) {
    x = Self.units(position.x)
    y = Self.units(position.y)
    z = Self.units(position.z)
    height = UInt16(max(1, min(65_535, (position.height / Self.unit).rounded())))
    adjustment = Self.units(position.adjustment)
    error = UInt8(max(1, min(Double(Self.errorLimit), position.error * 128)))
  }

  /// Whether a position is a number within the range of the wire.
  static func canTell(_ position: Position) -> Bool {
    let limit = 32_766 * unit
    guard position.height > 0, position.height < 2 * limit, position.error >= 0 else { return false }
    return abs(position.x) < limit && abs(position.y) < limit && abs(position.z) < limit
      && abs(position.adjustment) < limit
  }

  private static func units(_ milliseconds: Double) -> Int16 {
    Int16(max(-32_767, min(32_767, (milliseconds / unit).rounded())))
  }

  /// Whether it is plausible: no position is free of error, and none is at the end of the scale.
  var isSensible: Bool {
    guard (1...Self.errorLimit).contains(error), height > 0, height < UInt16.max else { return false }
    return Self.isInside(x) && Self.isInside(y) && Self.isInside(z) && Self.isInside(adjustment)
  }

  private static func isInside(_ length: Int16) -> Bool { length.magnitude < 32_767 }

  var position: Position {
    Position(
      x: Double(x) * Self.unit, y: Double(y) * Self.unit, z: Double(z) * Self.unit,
      height: Double(height) * Self.unit, adjustment: Double(adjustment) * Self.unit,
      error: Double(error) / 128)
  }
}

/// One member in COORDINATES.
struct ToldCoordinate: BitwiseCopyable, Equatable {
  var id: UInt64 = 0
  var run: UInt8 = 0
  var number: UInt8 = 0
  var position = ToldPosition()

  /// The encoded length, in bytes.
  static let length = 21
  /// The maximum number in one message. Chosen here: half of a usual datagram.
  static let countLimit: UInt8 = 28

  /// Whether it belongs to a run of a member.
  func isOf(_ id: UInt64, run: UInt64) -> Bool { self.id == id && self.run == UInt8(truncatingIfNeeded: run) }

  /// Whether its number and position are plausible.
  var isSensible: Bool { number != 0 && position.isSensible }

  init(id: UInt64, run: UInt8, number: UInt8, position: ToldPosition) {
    (self.id, self.run, self.number, self.position) = (id, run, number, position)
  }

  init(from cursor: inout Cursor) throws(DecodeError) {
    id = try cursor.read(UInt64.self)
    run = try cursor.read(UInt8.self)
    number = try cursor.read(UInt8.self)
    position.x = try cursor.read(Int16.self)
    position.y = try cursor.read(Int16.self)
    position.z = try cursor.read(Int16.self)
    position.height = try cursor.read(UInt16.self)
    position.adjustment = try cursor.read(Int16.self)
    position.error = try cursor.read(UInt8.self)
  }

  func write(to writer: inout Writer) {
    writer.write(id)
    writer.write(run)
    writer.write(number)
    writer.write(position.x)
    writer.write(position.y)
    writer.write(position.z)
    writer.write(position.height)
    writer.write(position.adjustment)
    writer.write(position.error)
  }
}
