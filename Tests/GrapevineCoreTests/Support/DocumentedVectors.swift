// The examples that Docs/wire.md shows.

import TestBasics

/// The bytes of the blocks of `Docs/wire.md` that are marked so, by name; empty when there are none.
func documentedVectors(_ kind: String) -> [String: [UInt8]] {
  Repository.vectors(kind).mapValues { text in
    let digits = Array(text)
    return stride(from: 0, to: digits.count - 1, by: 2).compactMap {
      UInt8(String(digits[$0...$0 + 1]), radix: 16)
    }
  }
}
