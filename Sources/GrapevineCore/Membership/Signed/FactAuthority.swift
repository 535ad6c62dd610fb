// Signs this member's statements about itself, and verifies those of others.
//
// The core links no cryptography. It emits facts to sign and to verify, and receives the results; the driver
// does the work in between.

/// A member's key pair, and the means to verify the signatures of others, such as `MemberSigner` of
/// `GrapevineSecurity`.
///
/// An authority may be called from any thread, and returns the same result for the same bytes.
///
/// ## Topics
///
/// ### Statements
///
/// - ``SignedFact``
public protocol FactAuthority: Sendable {
  /// The key by which others know the member: `SignedFact.keyLength` bytes.
  var publicKey: [UInt8] { get }

  /// Signs a fact with the member's own key.
  ///
  /// - Returns: `SignedFact.signatureLength` bytes; nil when signing fails.
  func sign(_ fact: [UInt8]) -> [UInt8]?

  /// Whether the holder of `publicKey` signed exactly this fact. It must handle arbitrary bytes.
  func verifies(_ signature: [UInt8], of fact: [UInt8], by publicKey: [UInt8]) -> Bool
}

/// A member's alleged statement about itself, to be verified and returned to the node that emitted it.
public struct SignedFact: Sendable, Equatable {
  /// The bytes of a public key.
  public static let keyLength = 32
  /// The bytes of a signature.
  public static let signatureLength = 64

  /// The key of the claimed signer.
  public let publicKey: [UInt8]
  /// The signature.
  public let signature: [UInt8]
  /// The signed bytes: the kind of the message, a hash of the cluster's name, the id of the member and the fields of
  /// the message.
  public let fact: [UInt8]

  /// The link it was received on, if any.
  let slot: Int?
  /// The source that is charged for it if it is invalid.
  let source: Int
  /// Whether it is part of a neighbour's table, and not an update.
  let isContents: Bool
  /// Whether the member sent it itself, from its own address.
  let isOwnWord: Bool
}

// For drivers.
extension Node {
  /// This node's new statement about itself, which is not sent before it is signed; nil when there is nothing to
  /// sign.
  package var factToSign: [UInt8]? { membership.factToSign }

  /// Applies the signature of `factToSign`; one of another length is ignored.
  package mutating func applySignature(_ signature: [UInt8], now: Instant, into effects: inout Effects) {
    membership.applySignature(signature, now: now, counters: &counters, into: &effects)
  }

  /// Applies a fact from `Effects.facts` after its signature was verified.
  package mutating func applyVerified(_ fact: SignedFact, now: Instant, into effects: inout Effects) {
    counters.factsVerified &+= 1
    membership.applyVerified(fact, now: now, counters: &counters, into: &effects)
  }

  /// Counts a fact from `Effects.facts` with an invalid signature.
  package mutating func rejectFact(_ fact: SignedFact) { counters.factsRefused &+= 1 }

  /// Verifies the queued facts, and signs this node's statement. Call it after every datagram, and before
  /// `flush`. It costs next to nothing when neither is pending.
  package mutating func settleFacts(
    with authority: some FactAuthority, now: Instant, into effects: inout Effects
  ) {
    if !effects.facts.isEmpty {
      let facts = effects.facts
      effects.removeFacts()
      for fact in facts {
        if authority.verifies(fact.signature, of: fact.fact, by: fact.publicKey) {
          applyVerified(fact, now: now, into: &effects)
        } else {
          rejectFact(fact)
        }
      }
    }
    if let fact = factToSign, let signature = authority.sign(fact) {
      applySignature(signature, now: now, into: &effects)
    }
  }
}
