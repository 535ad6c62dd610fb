// Text inside HTML and SVG.

import GrapevineCore

/// Escaping for pages that are well-formed as XML too.
enum Markup {
  /// Escapes everything that would be read as markup, in elements and in quoted attributes. Control
  /// characters, which XML does not allow, become spaces.
  static func escaped(_ text: String) -> String {
    var result = ""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "&": result += "&amp;"
      case "<": result += "&lt;"
      case ">": result += "&gt;"
      case "\"": result += "&quot;"
      case "'": result += "&#39;"
      case "\n": result += "\n"
      case _ where scalar.isControl || scalar.value & 0xfffe == 0xfffe: result += " "
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result
  }
}
