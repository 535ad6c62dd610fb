// The secret of the web page, or the password of Redis clients.

import GrapevineCore
import GrapevinePlatform
import GrapevineText
import GrapevineTransport

/// Reads the file of `--http-token` or `--redis-password`, or generates a token.
package enum PageToken {
  /// The largest file, in bytes. Chosen here: far beyond one line.
  private static let limit = 4_096

  /// Returns a new secret of 128 bits from the system's cryptographic generator.
  package static func generate() -> String {
    Hexadecimal.text((0..<16).map { _ in UInt8.random(in: .min ... .max) })
  }

  /// Returns the secret, which is the only line of a file that others can neither read nor replace.
  package static func read(_ path: String, for option: ServerOption = .http) throws(ControlFailure) -> String
  {
    let text = String(decoding: try content(of: path, option), as: UTF8.self).split(
      whereSeparator: \.isWhitespace)
    let shortest = CommandLineTable.shortestToken
    guard text.count == 1, let token = text.first, token.utf8.count >= shortest,
      token.utf8.allSatisfy({ option.hasPlainSecret ? isPlain($0) : (0x21...0x7e).contains($0) })
    else {
      let signs: String =
        option.hasPlainSecret ? "letters, digits, - or _" : "ASCII characters without spaces"
      throw ControlFailure(
        "\(option.secret) is \(quoted(path)); it must hold one line of at least \(shortest) \(signs), "
          + "such as openssl rand -hex 16 prints")
    }
    return String(token)
  }

  private static func content(of path: String, _ option: ServerOption) throws(ControlFailure) -> [UInt8] {
    let descriptor = path.utf8.contains(0) ? -ENOENT : SecretPlace.open(path)
    guard descriptor >= 0 else {
      throw ControlFailure("\(option.secret) is \(quoted(path)), \(FileFailure(code: -descriptor).reason)")
    }
    defer { close(descriptor) }
    // The same rules as for the files of `--keys`.
    if let fault = SecretPlace.fault(of: descriptor, at: path) {
      throw ControlFailure("\(option.secret): \(fault)")
    }
    do { return try decodeFile(descriptor, limit: limit) } catch {
      throw ControlFailure("\(option.secret) is \(quoted(path)), which \(error.text)")
    }
  }

  /// Whether a byte stands for itself in addresses and cookies.
  private static func isPlain(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"):
      true
    default: false
    }
  }
}
