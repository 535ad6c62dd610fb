// The file of a member's identity.
//
//   grapevine-identity 1
//   member d75a98...               the public key, for people to look up
//   seed 9d61b1...                 the seed of the key pair

/// Reads and writes identities, with the same rules for owner and permissions as `KeyFile`.
public enum IdentityFile {
  private static let title = "grapevine-identity"

  /// Reads an identity.
  ///
  /// - Throws: `fileMissing`, `fileNotPrivate`, `fileSystem`, or `fileContent`.
  public static func read(_ path: String) throws(SecurityError) -> MemberIdentity {
    var text = try SecretFile(path: path).read()
    try text.readTitle(title, of: path, kind: "identity")
    guard text.nextLine(), text.word() == "member", let member = try text.secret(), text.isLineOver else {
      throw SecurityError(.fileContent, "\(path): the second line must be 'member' and 64 hexadecimal digits")
    }
    guard text.nextLine(), text.word() == "seed", let seed = try text.secret(), text.isLineOver else {
      throw SecurityError(.fileContent, "\(path): the third line must be 'seed' and 64 hexadecimal digits")
    }
    guard !text.nextLine() else {
      throw SecurityError(.fileContent, "\(path), line \(text.line): nothing may follow the seed")
    }
    let identity = try MemberIdentity(seed: UnsafeRawBufferPointer(seed.bytes).bytes)
    guard identity.publicKey.bytes.elementsEqual(member.bytes) else {
      throw SecurityError(
        .fileContent,
        "\(path): the 'seed' line does not match the 'member' line: check both for typing errors")
    }
    return identity
  }

  /// Atomically replaces the file with an identity, readable by its owner only.
  ///
  /// - Throws: `fileMissing` without its directory, `fileNotPrivate`, `fileSystem`.
  public static func write(_ identity: borrowing MemberIdentity, to path: String) throws(SecurityError) {
    try SecretFile(path: path).write(text(of: identity), replacing: true)
  }

  /// Creates a new file with an identity.
  ///
  /// - Throws: As `write`, and `fileSystem` when the file exists.
  public static func create(_ identity: borrowing MemberIdentity, at path: String) throws(SecurityError) {
    try SecretFile(path: path).write(text(of: identity), replacing: false)
  }

  private static func text(of identity: borrowing MemberIdentity) throws(SecurityError) -> SecretText {
    var text = try SecretText()
    text.append("# Anyone with this file can speak as this member.\n\(title) 1\n")
    text.append("member \(identity.publicKey)\nseed ")
    text.append(digitsOf: identity.seed)
    text.append("\n")
    return text
  }
}
