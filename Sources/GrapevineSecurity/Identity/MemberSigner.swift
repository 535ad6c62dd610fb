// A member's identity as a node uses it.

import GrapevineCore

/// Signs a node's statements about itself, and verifies those of others; for
/// `GossipNode.Configuration.signer`.
///
/// Only one node may use it at a time. Others know the member by its public key, even after a restart.
public final class MemberSigner: FactAuthority {
  private let identity: MemberIdentity

  /// The key by which others know the member.
  public var memberKey: MemberPublicKey { identity.publicKey }
  /// The bytes of `memberKey`.
  public var publicKey: [UInt8] { identity.publicKey.bytes }

  /// Creates a signer with this identity.
  public init(_ identity: consuming MemberIdentity) { self.identity = identity }

  /// Creates a signer with the identity in a file; see `IdentityFile`.
  ///
  /// - Throws: `fileMissing`, `fileNotPrivate`, `fileSystem`, or `fileContent`.
  public convenience init(file: String) throws(SecurityError) { self.init(try IdentityFile.read(file)) }

  /// Signs a fact of up to `MemberIdentity.factLimit` bytes; returns nil for a longer one.
  public func sign(_ fact: [UInt8]) -> [UInt8]? {
    try? identity.sign(fact).bytes
  }

  /// Whether the holder of `publicKey` signed exactly this fact. It handles arbitrary bytes.
  public func verifies(_ signature: [UInt8], of fact: [UInt8], by publicKey: [UInt8]) -> Bool {
    guard let key = MemberPublicKey(bytes: publicKey), let signature = FactSignature(bytes: signature) else {
      return false
    }
    return key.verifies(signature, of: fact)
  }
}
