// Delays between the sites of a network, and the table they are read from.

import GrapevineCore

/// Delays between sites, in the order of a matrix, and which process lives where.
package struct SiteDelays: Sendable, Equatable {
  /// The names of the sites: those of the header, or their numbers from 1.
  package let names: [String]
  /// The sites of the processes, from process 0 on and repeated as often as needed. Default: every site once.
  /// Processes go round the sites.
  package var assignment: [Int] {
    didSet { assignment = Self.usable(assignment, sites: names.count) }
  }

  private let delays: [Nanoseconds]

  /// The greatest number of sites.
  package static let sitesLimit = 256
  /// The longest delay of a table, in milliseconds.
  package static let delayLimit = 60_000

  private init(names: [String], delays: [Nanoseconds]) {
    self.names = names
    self.delays = delays
    assignment = Array(names.indices)
  }

  private static func usable(_ assignment: [Int], sites: Int) -> [Int] {
    let known = assignment.filter { (0..<sites).contains($0) }
    return known.isEmpty ? Array(0..<sites) : known
  }

  /// The number of the site in which a process lives.
  package func site(of process: Int) -> Int { assignment[abs(process % assignment.count)] }

  /// The delay from one process to another.
  func delay(from source: Int, to target: Int) -> Nanoseconds {
    delays[site(of: source) * names.count + site(of: target)]
  }
}

extension SiteDelays {
  /// Reads a table of delays: a line for each site, with the milliseconds to every site between commas, semicolons or tabs.
  ///
  /// The delays from a site stand in its line, those to it in its column; the diagonal is the delay within a
  /// site, and 0 where it is empty. A first line of names is optional, and so are names in front of every line, which must then be the
  /// same; a name begins with neither a digit nor a sign. Empty lines and comments behind `#` do not count. Cells may
  /// stand in quotes. Between semicolons or tabs, numbers may have a decimal comma.
  ///
  /// - Parameters:
  ///   - bytes: The text, in UTF-8, at most 1 MiB.
  ///   - file: Its name in errors.
  /// - Throws: `ScenarioError` with the line, the text found and the values allowed.
  package init(csv bytes: [UInt8], file: String) throws(ScenarioError) {
    let table = TableCells(try TextLines(bytes, file: file).lines)
    var rows = table.rows[...]
    while let title = rows.first, title.isTitle, rows.dropFirst().first?.isHeader == true {
      rows.removeFirst()
    }
    let header = rows.first?.isHeader == true ? rows.removeFirst() : nil
    guard let first = rows.first, let last = rows.last else {
      throw ScenarioError(
        file: file, line: 1, message: "found no delays; allowed is a line of milliseconds for each site")
    }
    guard !first.isHeader || header == nil else {
      throw first.line.error("found a second line of names; allowed is one, above the delays")
    }
    let names = try Self.removeNames(&rows)
    let delays = try Self.delays(rows, separator: table.separator)
    let width = rows[rows.startIndex].cells.count
    guard rows.count == width else {
      throw last.line.error(
        "found \(rows.count) lines of \(width) delays; allowed are as many lines as delays")
    }
    self.init(names: try Self.names(header?.cells, names, width, (header ?? first).line), delays: delays)
  }

  /// Takes the names out of the lines, if they have any.
  private static func removeNames(_ rows: inout ArraySlice<TableRow>) throws(ScenarioError) -> [String] {
    // In a table that is square with its first column, a word there stands for a number.
    let isSquare = rows.allSatisfy { $0.cells.count == rows.count }
    guard rows.first?.hasName == true, !isSquare || rows.allSatisfy(\.hasName) else { return [] }
    var names: [String] = []
    for index in rows.indices {
      guard rows[index].hasName else {
        throw rows[index].line.error(
          "found \(quoted(rows[index].cells[0])); allowed is the name of a site, as in the lines before")
      }
      names.append(rows[index].cells.removeFirst())
    }
    return names
  }

  private static func delays(
    _ rows: ArraySlice<TableRow>, separator: Character
  ) throws(ScenarioError) -> [Nanoseconds] {
    let decimals = DecimalSign(rows.flatMap(\.cells), between: separator)
    let width = rows.first?.cells.count ?? 0
    var delays: [Nanoseconds] = []
    for (index, row) in rows.enumerated() {
      guard index < sitesLimit else {
        throw row.line.error("found site \(index + 1); allowed are at most \(sitesLimit) sites")
      }
      guard row.cells.count == width, (1...sitesLimit).contains(width) else {
        let allowed = index > 0 ? "\(width)" : "1 to \(sitesLimit)"
        throw row.line.error("found \(row.cells.count) delays; allowed are \(allowed)")
      }
      for (column, cell) in row.cells.enumerated() {
        delays.append(column == index && cell.isEmpty ? 0 : try delay(cell, decimals, row.line))
      }
    }
    return delays
  }

  private static func delay(
    _ cell: String, _ decimals: DecimalSign, _ line: TextLines.Line
  ) throws(ScenarioError) -> Nanoseconds {
    if cell == decimals.ambiguous {
      let whole = cell.filter { $0 != decimals.sign }
      throw line.error(
        "found \(quoted(cell)), which may also mean \(whole); allowed are \(quoted(whole)) and \(quoted(cell + "0"))"
      )
    }
    guard let number = decimals.number(cell), number.billionths <= UInt64(delayLimit) * 1_000_000_000 else {
      let other: Character = decimals.sign == "." ? "," : "."
      let hint = cell.contains(other) ? ", with \"\(decimals.sign)\" before decimals" : ""
      throw line.error("found \(quoted(cell)); allowed are milliseconds from 0 to \(delayLimit)\(hint)")
    }
    return number.billionths / 1_000
  }

  /// The names of the sites out of the header, the lines, or their numbers.
  private static func names(
    _ header: [String]?, _ names: [String], _ count: Int, _ line: TextLines.Line
  ) throws(ScenarioError) -> [String] {
    guard var header else { return names.isEmpty ? (1...count).map { "\($0)" } : names }
    if !names.isEmpty, header.count == count + 1 { header.removeFirst() }
    guard header.count == count else {
      throw line.error("found \(header.count) names; allowed are \(count), one for each delay of a line")
    }
    guard names.isEmpty || names.map({ $0.lowercased() }) == header.map({ $0.lowercased() }) else {
      throw line.error("found a header that differs from the names of the lines; allowed are the same names")
    }
    guard Set(header).count == count, !header.contains("") else {
      throw line.error("found a name twice or an empty one; allowed are \(count) different names")
    }
    return header
  }
}
