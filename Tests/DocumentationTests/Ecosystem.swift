// Stand-ins for the server packages that the manual shows. Each declares only what the samples use.

import Foundation
import TestSupport

enum Ecosystem {
  /// The source of each module. Sources of the signatures: swift-log 1.14, swift-metrics 2.10, swift-service-lifecycle 2.11.
  private static let modules = [
    "Logging": """
    public struct Logger: Sendable {
      public enum Level: String { case trace, debug, info, notice, warning, error, critical }
      public enum MetadataValue { case string(String) }
      public struct Message: ExpressibleByStringInterpolation { public init(stringLiteral: String) {} }
      public init(label: String) {}
      public func log(level: Level, _ message: Message, metadata: [String: MetadataValue]? = nil) {}
    }
    """,
    "Metrics": """
    public final class Counter {
      public init(label: String) {}
      public func increment(by amount: some BinaryInteger) {}
    }
    public final class Gauge {
      public init(label: String, dimensions: [(String, String)] = []) {}
      public func record(_ value: some BinaryInteger) {}
    }
    """,
    "ServiceLifecycle": """
    import Logging
    public protocol Service: Sendable { func run() async throws }
    public struct ClosureService: Service {
      let body: @Sendable () async throws -> Void
      public init(run: @escaping @Sendable () async throws -> Void) { body = run }
      public func run() async throws {}
    }
    public enum UnixSignal { case sigterm, sigint }
    public actor ServiceGroup {
      public init(services: [any Service], gracefulShutdownSignals: [UnixSignal] = [], logger: Logger) {}
      public func run() async throws {}
    }
    public func gracefulShutdown() async throws {}
    """,
    // SwiftNIO's `EventLoop`, and names that applications give their own types.
    "NIOCore": """
    public protocol EventLoop {}
    public struct Event {}
    public struct Message {}
    public struct Member {}
    public struct Node {}
    public struct Configuration {}
    public struct Topic {}
    public struct Endpoint {}
    """,
  ]

  /// Compiles the modules into a folder.
  static func build(into folder: TemporaryDirectory, cache: String) throws {
    for (name, source) in modules.sorted(by: { $0.key < $1.key }) {
      let arguments = [
        "swiftc", "-emit-module", "-parse-as-library", "-module-name", name, "-module-cache-path", cache,
        "-I", folder.path, "-o", folder.file("\(name).swiftmodule"),
        try folder.write(source, to: "\(name).swift"),
      ]
      let (_, text, code) = try RunningProgram(arguments, program: URL(filePath: "/usr/bin/env")).finish()
      guard code == 0 else { throw Failure(description: text) }
    }
  }

  private struct Failure: Error, CustomStringConvertible { let description: String }
}
