// To be fuzzed: the frames between members, mostly in a cluster with signatures.

import GrapevineCore

/// Accepts every second signature, so that inputs reach what is behind the check.
private struct LenientAuthority: FactAuthority {
  let publicKey: [UInt8] = Array(repeating: 1, count: SignedFact.keyLength)

  func sign(_ fact: [UInt8]) -> [UInt8]? { Array(repeating: 0, count: SignedFact.signatureLength) }

  func verifies(_ signature: [UInt8], of fact: [UInt8], by publicKey: [UInt8]) -> Bool {
    (signature.first ?? 1) % 2 == 0
  }
}

/// A node that receives member frames with a valid checksum. Every fourth one has no signatures.
final class MembersTarget: FuzzTarget {
  private let node: NodeTarget

  init(number: Int) {
    node = NodeTarget(number: number, authority: number % 4 == 3 ? nil : LenientAuthority())
  }

  var isWorn: Bool { node.isWorn }

  func take(_ input: UnsafeRawBufferPointer) { node.takeMemberFrame(input) }
}
