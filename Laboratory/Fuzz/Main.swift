// The program that `make fuzz` runs: libFuzzer gives inputs to the code with which nodes and peers read datagrams.
//
// Its first argument chooses the target; the others are libFuzzer's. It is part of the package only when
// GRAPEVINE_FUZZ is set: all modules must then be built with libFuzzer's instrumentation.

/// A reader of bytes from outside. The fuzzer calls it with one input after the other.
protocol FuzzTarget: AnyObject {
  /// Whether it has taken so many inputs that a new one is due: a failure can then be repeated from few inputs.
  var isWorn: Bool { get }

  /// - Parameter number: How many were made before.
  init(number: Int)

  func take(_ input: UnsafeRawBufferPointer)
}

/// libFuzzer's loop.
@_extern(c)
private func LLVMFuzzerRunDriver(
  _ count: UnsafeMutablePointer<CInt>,
  _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
  _ take: @convention(c) (UnsafeRawPointer?, Int) -> CInt
) -> CInt

@main
enum Main {
  private static nonisolated(unsafe) var kind: any FuzzTarget.Type = NodeTarget.self
  private static nonisolated(unsafe) var target: (any FuzzTarget)?
  private static nonisolated(unsafe) var targetsMade = 0

  static func main() {
    let name = CommandLine.arguments.dropFirst().first
    switch name {
    case "node": kind = NodeTarget.self
    case "members": kind = MembersTarget.self
    case "cbor": kind = CBORTarget.self
    case "actors": kind = ActorsTarget.self
    case "dialects": kind = DialectsTarget.self
    case "pittacus": kind = PittacusTarget.self
    case "zgossip": kind = ZGossipTarget.self
    case "sealed": kind = SealedTarget.self
    case "redis": kind = RedisTarget.self
    default:
      fatalError(
        "found the target \(name ?? "-"); allowed are node, members, cbor, actors, dialects, pittacus, zgossip, sealed and redis"
      )
    }
    var count = CommandLine.argc - 1
    var arguments = CommandLine.unsafeArgv + 1
    _ = LLVMFuzzerRunDriver(&count, &arguments, takeInput)
  }

  fileprivate static func take(_ input: UnsafeRawBufferPointer) {
    if target?.isWorn ?? true {
      target = kind.init(number: targetsMade)
      targetsMade += 1
    }
    target?.take(input)
  }
}

/// Called by libFuzzer with each input; its own `main`, which is not used, looks for this name.
@_cdecl("LLVMFuzzerTestOneInput")
func takeInput(_ bytes: UnsafeRawPointer?, _ count: Int) -> CInt {
  Main.take(UnsafeRawBufferPointer(start: bytes, count: count))
  return 0
}
