// The Swift compiler, with the modules of the build that the tests belong to.

import Foundation
import TestSupport

enum Compiler {
  /// Folders with a `module.modulemap` of C libraries that the modules need.
  private static let libraries = [
    "Sources/CSQLite", "Sources/CPostgres", "Sources/CSodium", "Sources/COpenSSL", "Dialects/CZeroMQ",
  ]

  /// Checks source files as one module, all checks before code generation included.
  ///
  /// - Returns: The errors, one a line.
  static func errors(in sources: [String]) throws -> [String] {
    let folder = try TemporaryDirectory()
    let files = try sources.enumerated().map { try folder.write($1, to: "sample\($0).swift") }
    let build = RunningProgram.grapevine.deletingLastPathComponent()
    try Ecosystem.build(into: folder, cache: build.appending(path: "ModuleCache").path)
    var arguments = ["swiftc", "-emit-sil", "-o", "/dev/null", "-wmo", "-parse-as-library"]
    arguments += ["-module-name", "Samples", "-swift-version", "6", "-suppress-warnings"]
    arguments += [
      "-diagnostic-style", "llvm", "-module-cache-path", build.appending(path: "ModuleCache").path,
    ]
    arguments += ["-I", build.appending(path: "Modules").path, "-I", folder.path]
    for module in ["CGrapevineLinux", "CGrapevineCipher", "CGrapevineZstd"] {
      arguments += ["-Xcc", "-fmodule-map-file=\(build.path)/\(module).build/module.modulemap"]
    }
    arguments += libraries.flatMap { ["-I", Repository.root.appending(path: $0).path] }
    let compiler = try RunningProgram(arguments + files, program: URL(filePath: "/usr/bin/env"))
    let (_, text, code) = compiler.finish()
    let errors = text.split(separator: "\n").map(String.init).filter { $0.contains("error: ") }
    return errors.isEmpty && code != 0 ? [text] : errors
  }
}
