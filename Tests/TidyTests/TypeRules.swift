// The size of types. Extensions spread a type over files, so the length of files does not limit it; its fields do.

let storedFieldsMax = 25

/// Types that have more fields, and how many. A number here may only fall.
private let largerTypes = [
  "Transfer": 36, "Links": 36, "TupleMap": 36, "Broadcasts": 36, "HyParView": 31, "Node": 29, "Transfers": 27,
  "DirectMessages": 27,
]

/// Finds types of the core with too many stored properties. Those of settings and counters are only lists.
func storedFields(_ file: File) -> [Finding] {
  guard file.module == "GrapevineCore" else { return [] }
  let head = #/^(?:\w+ )*(?:struct|class) (\w+)/#
  let field = #/^  (?:(?:public|package|private|fileprivate|internal)(?:\(set\))? )*(?:var|let) [^{]*$/#
  var types: [(name: String, line: Int, count: Int)] = []
  var isInside = false
  for (index, line) in lines(of: file.code).enumerated() {
    if let name = line.firstMatch(of: head)?.output.1 {
      types.append((String(name), index + 1, 0))
      isInside = true
    } else if line == "}" {
      isInside = false
    } else if isInside, line.contains(field) {
      types[types.count - 1].count += 1
    }
  }
  return types.filter {
    !["Configuration", "Counters"].contains($0.name) && $0.count > largerTypes[$0.name] ?? storedFieldsMax
  }.map {
    file.finding(
      $0.line, "\($0.name) has \($0.count) fields",
      "move those of one job into a type that keeps them private")
  }
}
