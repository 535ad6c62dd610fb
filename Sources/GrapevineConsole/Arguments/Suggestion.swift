// Suggestions for misspelt words.

/// Finds the word that was meant.
package enum Suggestion {
  /// Returns the word of `words` that is nearest to `text`; nil when none is near enough.
  ///
  /// A third of the letters may be wrong, and one in a short word. A word that begins with `text` counts as near.
  package static func word(for text: String, among words: [String]) -> String? {
    let letters = Array(text.utf8.prefix(64))
    guard letters.count > 1 else { return nil }
    let nearest = words.map { (word: $0, distance: distance(letters, Array($0.utf8))) }
      .min { $0.distance < $1.distance }
    if let nearest, nearest.distance <= max(1, letters.count / 3) { return nearest.word }
    let longer = words.filter { $0.hasPrefix(text) }
    return longer.count == 1 ? longer[0] : nil
  }

  /// Returns the edit distance: the letters to insert, remove, replace, or swap with the next one. Source:
  /// Damerau, "A technique for computer detection and correction of spelling errors", CACM 7(3), 1964, with
  /// the recurrence of Wagner and Fischer.
  package static func distance(_ left: [UInt8], _ right: [UInt8]) -> Int {
    var rows = [Array(0...right.count)]
    for (i, letter) in left.enumerated() {
      var row = [i + 1]
      for (j, other) in right.enumerated() {
        var least = min(rows[i][j + 1] + 1, row[j] + 1, rows[i][j] + (letter == other ? 0 : 1))
        if i > 0, j > 0, letter == right[j - 1], left[i - 1] == other {
          least = min(least, rows[i - 1][j - 1] + 1)
        }
        row.append(least)
      }
      rows.append(row)
    }
    return rows[left.count][right.count]
  }
}
