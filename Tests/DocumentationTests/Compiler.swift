// The Swift compiler, with the modules of the build that the tests belong to.

import Foundation
import TestSupport

enum Compiler {
  /// Folders with a `module.modulemap` of C libraries that the modules need.
  private static let libraries = [
    "Sources/C/SQLite", "Sources/C/Postgres", "Sources/C/Sodium", "Sources/C/OpenSSL", "Dialects/CZeroMQ",
  ]

  /// The modules that the complete programs of the manual can use.
  private static let linked = [
    "Grapevine", "GrapevineCore", "GrapevineTransport", "GrapevinePlatform", "CGrapevineLinux",
    "GrapevineDialect", "GrapevineBridge", "Pittacus", "GossipPython", "ClojureGossip", "ZGossip",
    "ZGossipNode", "ZeroMQ", "GrapevineText",
  ]

  private static let build = RunningProgram.grapevine.deletingLastPathComponent()

  /// Checks source files as one module, all checks before code generation included.
  ///
  /// - Returns: The errors, one a line.
  static func errors(in sources: [String]) throws -> [String] {
    let folder = try TemporaryDirectory()
    let files = try sources.enumerated().map { try folder.write($1, to: "sample\($0).swift") }
    try Ecosystem.build(into: folder, cache: build.appending(path: "ModuleCache").path)
    let options = ["-emit-sil", "-o", "/dev/null", "-wmo", "-parse-as-library", "-suppress-warnings"]
    return try compile(options + files, in: folder)
  }

  /// Builds an executable from the text of a `main.swift`.
  ///
  /// - Returns: The errors, one a line. Warnings count as errors.
  static func link(_ source: String, to name: String, in folder: TemporaryDirectory) throws -> [String] {
    // The folders of the modules may also hold the objects of deleted files, so use what the commands were
    // linked from.
    let objects = try ["grapevine", "grapevine-zgossip"].flatMap { product in
      let list = build.appending(path: "\(product).product/Objects.LinkFileList")
      return try String(contentsOf: list, encoding: .utf8).split(separator: "\n")
    }.filter { object in linked.contains { object.contains("/\($0).build/") } }
    let list = try folder.write(Set(objects).sorted().joined(separator: "\n"), to: "objects")
    let options = ["-warnings-as-errors", "-o", folder.file(name), "-lzmq", "-lresolv", "@" + list]
    return try compile(options + [try folder.write(source, to: "main.swift")], in: folder)
  }

  private static func compile(_ options: [String], in folder: TemporaryDirectory) throws -> [String] {
    var arguments = ["swiftc", "-module-name", "Samples", "-swift-version", "6"]
    arguments += [
      "-diagnostic-style", "llvm", "-module-cache-path", build.appending(path: "ModuleCache").path,
    ]
    arguments += ["-I", build.appending(path: "Modules").path, "-I", folder.path]
    for module in ["CGrapevineLinux", "CGrapevineCipher", "CGrapevineZstd"] {
      arguments += ["-Xcc", "-fmodule-map-file=\(build.path)/\(module).build/module.modulemap"]
    }
    arguments += libraries.flatMap { ["-I", Repository.root.appending(path: $0).path] }
    let compiler = try RunningProgram(arguments + options, program: URL(filePath: "/usr/bin/env"))
    let (_, text, code) = compiler.finish()
    let errors = text.split(separator: "\n").map(String.init).filter { $0.contains("error: ") }
    return errors.isEmpty && code != 0 ? [text] : errors
  }
}
