// The modules of the page in one file. A browser needs longer to request them one by one than to run them
// all.
//
// The modules import names from each other in lines of their own, and in no circle. Comments and indentation stay here: no
// text of the page has lines that look like either.

/// Joins modules of JavaScript: each becomes a function that returns what the module exports. All are in a function with the
/// name `all`, whose text a page can save.
struct PageScript {
  private var text = ""
  private var taken: Set<Substring> = []
  /// Finds the text of a module.
  private let source: (Substring) -> String?

  private init(_ source: @escaping (Substring) -> String?) { self.source = source }

  /// Returns a module preceded by everything that it imports.
  static func joined(from name: Substring, _ source: @escaping (Substring) -> String?) -> String {
    var script = PageScript(source)
    script.add(name)
    return "(function all() {\n\(script.text)})();\n"
  }

  private mutating func add(_ name: Substring) {
    guard taken.insert(name).inserted, let module = source(name) else { return }
    var (lines, exported): ([Substring], [Substring]) = ([], [])
    for line in Self.code(of: module) {
      if let (names, other) = Self.imports(line) {
        add(other)
        lines.append("const {\(names)} = $\(other);")
      } else if line.hasPrefix("export ") {
        // The name follows "const", "class" or "function".
        let declaration = line.dropFirst("export ".count)
        exported += declaration.split { !$0.isLetter && !$0.isNumber && $0 != "_" }.dropFirst().prefix(1)
        lines.append(declaration)
      } else {
        lines.append(line)
      }
    }
    text += "const $\(name) = (() => {\n\(lines.map(Self.ended).joined())"
    text += "return {\(exported.joined(separator: ", "))};\n})();\n"
  }

  /// Returns a line with its end, which a statement without a comment behind it does not need.
  private static func ended(_ line: Substring) -> String {
    line.hasSuffix(";") && line.firstRange(of: "//") == nil ? String(line) : line + "\n"
  }

  /// Returns the lines without whole-line comments and without indentation.
  private static func code(of module: String) -> [Substring] {
    let lines = module.split(separator: "\n").map { $0.drop { $0 == " " } }
    return lines.filter { line in !["//", "/**", "*"].contains(where: line.hasPrefix) }
  }

  /// Returns the names and the module in a line `import { NAMES } from "./MODULE.js";`.
  private static func imports(_ line: Substring) -> (names: Substring, module: Substring)? {
    guard line.hasPrefix("import {"), let end = line.firstIndex(of: "}") else { return nil }
    let parts = line[end...].split(separator: "\"")
    guard parts.count == 3, parts[1].hasPrefix("./"), parts[1].hasSuffix(".js") else { return nil }
    return (line[..<end].dropFirst("import {".count), parts[1].dropFirst(2).dropLast(3))
  }
}
