// Draws for the plans of campaigns.

import GrapevineCore

extension Generator {
  /// One of some choices.
  mutating func pick<Element>(_ choices: [Element]) -> Element { choices[below(choices.count)] }

  /// A uniform number of seconds, in whole milliseconds.
  mutating func seconds(_ low: Int, _ high: Int) -> Double {
    Double(1_000 * low + below(1_000 * (high - low))) / 1_000
  }

  /// A log-uniform number: each is drawn with a probability inverse to it. Integers give the same on every machine.
  mutating func spread(_ low: Int, _ high: Int) -> Int {
    let octaves = Int.bitWidth - (high / low).leadingZeroBitCount
    while true {
      let base = low << below(octaves)
      let number = base + below(base)
      if number <= high, below(number) < base { return number }
    }
  }
}
