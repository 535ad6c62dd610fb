// Errors of keys, their files and sealed frames, with texts that name the remedy.

/// Why something about keys, their files or sealing failed. It never holds key material.
public struct SecurityError: Error, Equatable, Sendable, CustomStringConvertible {
  /// The kinds of reasons.
  @nonexhaustive
  public enum Reason: Sendable, Hashable {
    /// libsodium could not be initialised, or OpenSSL is missing or failed.
    case library
    /// No memory for secrets.
    case memory
    /// Bytes or text that are no key, or a key that is too easy to guess.
    case badKey
    /// The keyring holds as many keys as it can.
    case keyringFull
    /// The keyring has no such key.
    case unknownKey
    /// The key seals, so it cannot be retired yet.
    case keyInUse
    /// The key was retired in this run, so it cannot be installed again.
    case keyRetired
    /// There is no key to seal with.
    case noSealingKey
    /// The buffer is too short for the frame, or overlaps the payload.
    case buffer
    /// Unused: a run seals any number of frames.
    case exhausted
    /// A fact is too long to be signed.
    case factTooLong
    /// The file is missing.
    case fileMissing
    /// The file, its owner or its permissions are not safe enough for secrets.
    case fileNotPrivate
    /// The content of the file cannot be parsed.
    case fileContent
    /// The system refused to read or write the file.
    case fileSystem
  }

  /// The kind of reason.
  public var reason: Reason
  /// One sentence with the cause and the remedy.
  public var description: String

  /// Creates an error.
  public init(_ reason: Reason, _ description: String) {
    self.reason = reason
    self.description = description
  }
}
