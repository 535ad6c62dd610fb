// The file `plaintext` of a data directory: the step that `grapevine keys policy` has set, so that no restart undoes it.
//
// It is a line of JSON with that step and the one of the options. When the options have another step at a start, that one counts.

import Grapevine
import GrapevineConsole
import GrapevinePlatform
import GrapevineSecurity

/// Keeps an agent's step between plain and sealed.
struct KeptPolicy: Sendable {
  private let given: PlaintextPolicy
  private let file: String?

  init(given: PlaintextPolicy = .sealedOnly, directory: String? = nil) {
    (self.given, file) = (given, directory.map { $0 + "/plaintext" })
  }

  /// Returns the step to start with.
  ///
  /// - Throws: `ControlFailure` when the file cannot be understood.
  func read() throws(ControlFailure) -> PlaintextPolicy {
    guard let file, access(file, F_OK) == 0 else { return given }
    guard let bytes = try? readFile(file, limit: 4 << 10), let line = try? JSONReader.read(bytes[...]),
      let step = line["step"]?.text.flatMap(PlaintextPolicy.init(name:))
    else {
      throw ControlFailure(
        "the policy step in \(file) is invalid: remove the file, and pass the step as --plaintext")
    }
    return line["given"]?.text == given.name ? step : given
  }

  /// Stores the present step.
  ///
  /// - Throws: `ControlFailure` when it cannot be written.
  func write(_ step: PlaintextPolicy) throws(ControlFailure) {
    guard let file, (try? read()) != step || step == given else { return }
    guard step != given else {
      guard unlink(file) != 0, errno != ENOENT else { return }
      throw ControlFailure("\(file) cannot be removed: \(FileFailure(code: errno).reason)")
    }
    var writer = JSONWriter()
    writer.object { object in
      object.field("given", given.name)
      object.field("step", step.name)
    }
    if let fault = replaceFile(file, with: writer.bytes) {
      throw ControlFailure("the policy was not changed: \(fault)")
    }
  }
}
