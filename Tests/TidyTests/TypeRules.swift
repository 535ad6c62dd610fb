// The size of types. Extensions spread a type over files, so the length of files does not limit it; its fields do.

let storedFieldsMax = 25

/// Types that have more open fields, and how many. A number here may only fall.
private let largerTypes = ["Node": 26, "Transfer": 33, "TupleMap": 28]

/// A type, and the number of its stored properties that other files can write.
struct TypeShape {
  let name: String
  let line: Int
  var openFields = 0
  /// The lines of its declaration and of its extensions in the file.
  var lineCount = 0
}

/// Returns the structs and classes at the top level of a file.
func typeShapes(in file: File) -> [TypeShape] {
  let head = #/^(?:\w+ )*(struct|class|actor|extension) (\w+)/#
  let field = #/^  ((?:@?(?!static)[\w()]+ )*)(var|let) ([^{]*)$/#
  // These tables are written through a pointer, so only a private getter protects them.
  let table = #/FixedTable|RequestRing|StreamSets|RumourTable/#
  var types: [TypeShape] = []
  var current: Int?
  for (index, line) in lines(of: file.code).enumerated() {
    if let (_, keyword, name) = line.firstMatch(of: head)?.output {
      if keyword != "extension" { types.append(TypeShape(name: String(name), line: index + 1)) }
      current = types.lastIndex { $0.name == name }
    }
    guard let type = current else { continue }
    types[type].lineCount += 1
    if line.first != " ", line.last == "}" { current = nil }
    guard let (_, access, keyword, rest) = line.firstMatch(of: field)?.output else { continue }
    if rest.contains(table) ? !access.contains("private ") : keyword == "var" && !access.contains("private") {
      types[type].openFields += 1
    }
  }
  return types
}

/// Whether a file is one type without open fields, beside a few lines of the values that it passes.
func isOneClosedType(_ file: File) -> Bool {
  typeShapes(in: file).contains { $0.openFields == 0 && lines(of: file.code).count - $0.lineCount <= 100 }
}

/// Finds types of the core with too many open fields. Those of settings and counters are only lists.
func storedFields(_ file: File) -> [Finding] {
  guard file.module == "GrapevineCore" else { return [] }
  return typeShapes(in: file).filter {
    !["Configuration", "Counters"].contains($0.name)
      && $0.openFields > largerTypes[$0.name] ?? storedFieldsMax
  }.map {
    file.finding(
      $0.line, "\($0.name) has \($0.openFields) fields that other files can write",
      "move those of one job into a type that keeps them private")
  }
}
