// The program that `make fuzz` runs: libFuzzer gives inputs to the code with which nodes and peers read datagrams.
//
// Its first argument chooses the target; the others are libFuzzer's. It is part of the package only when
// GRAPEVINE_FUZZ is set: all modules must then be built with libFuzzer's instrumentation.

/// libFuzzer's loop.
@_extern(c)
private func LLVMFuzzerRunDriver(
  _ count: UnsafeMutablePointer<CInt>,
  _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
  _ take: @convention(c) (UnsafeRawPointer?, Int) -> CInt
) -> CInt

@main
enum Main {
  fileprivate static nonisolated(unsafe) var run: FuzzRun?

  static func main() {
    let name: String = CommandLine.arguments.dropFirst().first ?? "-"
    run = FuzzRun(name)
    guard run != nil else {
      fatalError(
        "found the target \(name); allowed are \(FuzzRun.kinds.keys.sorted().joined(separator: ", "))")
    }
    var count = CommandLine.argc - 1
    var arguments = CommandLine.unsafeArgv + 1
    _ = LLVMFuzzerRunDriver(&count, &arguments, takeInput)
  }
}

/// Called by libFuzzer with each input; its own `main`, which is not used, looks for this name.
@_cdecl("LLVMFuzzerTestOneInput")
func takeInput(_ bytes: UnsafeRawPointer?, _ count: Int) -> CInt {
  Main.run?.take(UnsafeRawBufferPointer(start: bytes, count: count))
  return 0
}
