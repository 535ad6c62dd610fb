// A network of one test, in which packets can be stopped.

import Foundation
import Synchronization

/// A network namespace with loopback alone, which goes with its holder. It takes root, `ip` and `nft`.
public final class PrivateNetwork {
  /// Why there can be none here; nil when there can.
  public static let obstacle: String? = {
    guard geteuid() == 0 else { return "only root may make network namespaces" }
    guard enterNamespace != nil else { return "this system has no network namespaces" }
    do {
      _ = try PrivateNetwork()
      return nil
    } catch {
      let cause = "\(error)".split(separator: "]: ").last?.split(separator: "\n").first ?? ""
      return "it needs iproute2, nftables and the right to create network namespaces: \(cause)"
    }
  }()

  private typealias Enter = @convention(c) (Int32, Int32) -> Int32
  /// The system's `setns`, which Swift's module of the C library does not show.
  private static let enterNamespace: Enter? = dlsym(dlopen(nil, RTLD_NOW), "setns").map {
    unsafeBitCast($0, to: Enter.self)
  }

  private static let made = Atomic<Int>(0)
  private let name = "gvt-\(getpid())-\(made.add(1, ordering: .relaxed).newValue)"

  /// The command that failed, with its output.
  public struct Failure: Error, CustomStringConvertible {
    /// The command and its output.
    public let description: String
  }

  /// Makes the namespace.
  public init() throws {
    try run(["ip", "netns", "add", name])
    try run(["ip", "-n", name, "link", "set", "lo", "up"])
    try filter("add table inet test")
    try filter("add chain inet test input { type filter hook input priority 0 ; }")
  }

  deinit { try? run(["ip", "netns", "delete", name]) }

  /// Has all packets dropped from now on, or none.
  public func cut(_ isCut: Bool) throws {
    try filter(isCut ? "add rule inet test input drop" : "flush chain inet test input")
  }

  /// Has packets dropped that an expression of nftables matches, such as `udp dport 7946`.
  public func drop(_ packets: String) throws { try filter("add rule inet test input \(packets) drop") }

  /// Runs `ip` in this network.
  public func ip(_ arguments: String...) throws { try run(["ip", "-n", name] + arguments) }

  /// Runs code in this network. Sockets that it opens and programs that it starts stay there.
  public func inside<Result>(_ body: () throws -> Result) throws -> Result {
    let outside = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)
    let inside = open("/run/netns/\(name)", O_RDONLY | O_CLOEXEC)
    defer {
      close(outside)
      close(inside)
    }
    guard outside >= 0, Self.enterNamespace?(inside, 0) == 0 else {
      throw Failure(description: "the namespace \(name) cannot be entered: error \(errno)")
    }
    defer { precondition(Self.enterNamespace?(outside, 0) == 0, "a test's thread is lost in its network") }
    return try body()
  }

  private func filter(_ command: String) throws {
    try run(["ip", "netns", "exec", name, "nft", command])
  }

  private func run(_ command: [String]) throws {
    let program = try RunningProgram(command, program: URL(filePath: "/usr/bin/env"))
    let end = program.finish()
    guard end.code == 0 else { throw Failure(description: "\(command): \(end.error)") }
  }
}

/// Returns whether this process is root and may run `unshare` with options. Containers often forbid that to root too.
public func mayUnshare(_ options: String...) -> Bool {
  let line = (options.isEmpty ? ["--mount"] : options) + ["true"]
  return geteuid() == 0
    && (try? RunningProgram(line, program: URL(filePath: "/usr/bin/unshare")))?.finish().code == 0
}
