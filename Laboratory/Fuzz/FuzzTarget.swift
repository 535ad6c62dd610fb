// What libFuzzer and the tests feed with inputs.

/// A reader of bytes from outside. The fuzzer calls it with one input after the other.
protocol FuzzTarget: AnyObject {
  /// Whether it has taken so many inputs that a new one is due: a failure can then be repeated from few inputs.
  var isWorn: Bool { get }

  /// - Parameter number: How many were made before.
  init(number: Int)

  func take(_ input: UnsafeRawBufferPointer)
}

/// Feeds one kind of target, and replaces each that is worn.
struct FuzzRun {
  /// The kinds, by their names in `FUZZ_TARGETS` of Make/tests.mk.
  static var kinds: [String: any FuzzTarget.Type] {
    [
      "node": NodeTarget.self, "members": MembersTarget.self, "cbor": CBORTarget.self,
      "actors": ActorsTarget.self, "dialects": DialectsTarget.self, "pittacus": PittacusTarget.self,
      "zgossip": ZGossipTarget.self, "sealed": SealedTarget.self, "redis": RedisTarget.self,
    ]
  }

  private let kind: any FuzzTarget.Type
  private var target: (any FuzzTarget)?
  private var made: Int = 0

  /// Returns nil for an unknown name.
  init?(_ name: String) {
    guard let kind = Self.kinds[name] else { return nil }
    self.kind = kind
  }

  mutating func take(_ input: UnsafeRawBufferPointer) {
    if target?.isWorn ?? true {
      target = kind.init(number: made)
      made += 1
    }
    target?.take(input)
  }
}
