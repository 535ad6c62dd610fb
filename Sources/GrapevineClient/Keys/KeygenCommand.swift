// `grapevine keygen`: generates a key for a cluster, or an identity for a member.

import GrapevineConsole
import GrapevineSecurity

/// Generates a key or an identity and writes it to a new file.
package enum KeygenCommand {
  package static let table = CommandLineTable(
    name: "keygen",
    summary:
      "Generates an encryption key for a cluster, or an identity for a member, and writes it to a "
      + "new file that only its owner can read.",
    options: [
      Option(
        name: "--identity", value: .flag,
        help: "Generate an identity, with which one member signs its announcements")
    ],
    operands: [Operand(name: "FILE", help: "The file to create. It must not exist yet", isRequired: true)],
    notes: """
      The key is 32 random bytes. The command prints the key's name, which is derived from the key and is
      not secret. Copy the file to every member over a secure channel, set its mode to 0600, and make the
      agent's user its owner. Then run 'grapevine agent --keys FILE'. To rotate the key of a running
      cluster, generate a new key in another file and see 'grapevine keys --help'.

      An identity is an Ed25519 key pair that belongs to a single member. Generate it on the member's
      machine, and do not copy it. The command prints the public key, which is not secret.
      """,
    exitCodes: [
      (ExitCode.success, "the file was written"),
      (ExitCode.failure, "the file already exists, or cannot be written"),
      (ExitCode.usage, "invalid command line"),
    ],
    example: """
      grapevine keygen /var/lib/grapevine/keys
      grapevine keygen --identity /var/lib/grapevine/identity
      grapevine agent --bind 10.0.0.4:7946 --keys /var/lib/grapevine/keys --identity /var/lib/grapevine/identity
      """)

  package static func main(_ list: [String]) throws(UsageError) -> Int32 {
    guard let arguments = try table.parse(list) else { return Standard.output(table.help) }
    let path = arguments.operand ?? ""
    do throws(SecurityError) {
      guard !arguments.has("--identity") else {
        let identity = try MemberIdentity.generate()
        try IdentityFile.create(identity, at: path)
        return Standard.output("the identity \(identity.publicKey) is in \(path)\n")
      }
      let key = try ClusterKey.generate()
      let id = key.id
      var keyring = try Keyring()
      try keyring.install(key)
      try KeyFile.create(keyring, at: path)
      return Standard.output("the key \(id) is in \(path)\n")
    } catch {
      Standard.error("grapevine keygen: \(error)\n")
      return ExitCode.failure
    }
  }
}
