// Text in the cells of a terminal, and names in their order.

import Testing

@testable import GrapevineConsole

@Suite("Text: widths in a terminal, and the order of names")
struct CellTests {
  @Test(
    "wide characters and emoji occupy two cells, combining marks none",
    arguments: [
      ("", 0), ("web-1", 5), ("ünïcode", 7), ("e\u{301}", 1), ("数据库", 6), ("한글", 4), ("ｱｲ", 2), ("Ａ", 2),
      ("🚀", 2), ("❤", 1), ("❤️", 2), ("👩‍💻", 2), ("🇫🇷", 2), ("👍🏽", 2), ("①", 1), ("…", 1), ("\u{301}", 0),
      ("\u{20000}", 2), ("ไทย", 3),
    ])
  func width(text: String, cells: Int) { #expect(text.cells == cells) }

  @Test func `texts are truncated between characters, with an ellipsis`() {
    #expect("数据库".shortened(to: 6) == "数据库" && "数据库".shortened(to: 5) == "数据…")
    #expect("数据库".shortened(to: 4) == "数…" && "数据".shortened(to: 1) == "…" && "a".shortened(to: 0) == "")
  }

  @Test func `tables stay aligned beside wide names, even where a cell is too narrow for one character`() {
    let table = TextColumns(header: ["NAME", "N"], widths: [8, 4]).text([
      ["数据库", "1"], ["a", "2"], ["🚀", "3"],
    ])
    let columns = Set(
      table.split(separator: "\n").filter { $0.last?.isNumber == true }.map { $0.dropLast().cells })
    #expect(columns == [10], "\(table)")
    #expect(TextColumns.wrapped("数据", 1) == ["数", "据"])
  }

  @Test func `numbers in names are compared as numbers`() {
    let sorted = ["a", "a-2", "a-02", "a-10", "a-10b", "a-10b2", "b", "ä"]
    #expect(
      sorted.shuffled().sorted(by: NaturalOrder.isBefore) == ["a", "a-02"] + sorted[1...1] + sorted[3...])
    for name in sorted { #expect(!NaturalOrder.isBefore(name, name)) }
  }
}
