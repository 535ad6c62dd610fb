// A file of keys that was replaced while the agent runs. It may lock the agent out at its next start.

import GrapevineConsole
import GrapevinePlatform
import GrapevineSecurity
import GrapevineTransport

extension ClusterKeys {
  /// A warning when the file does not have the keys in use; reading it blocks.
  var fileWarning: String? {
    guard let difference = differenceOfFile(), let sealing else { return nil }
    let remedy: String =
      isFileReplaceable
      ? "rewrite it with 'grapevine keys use \(sealing)', or apply it with a reload"
      : "apply it with a restart or a reload, or put the earlier secret back"
    return "\(difference). The next start uses the file: \(remedy)"
  }
}

extension Agent {
  /// The seconds between two checks. Whoever replaced the file is probably still there.
  private static var keyFileInterval: UInt32 { 5 }

  /// Warns whenever the file begins to differ from the keys in use.
  ///
  /// Reading the file may block, so one thread does all checks. It ends with the process.
  func watchKeyFile() {
    guard let keys else { return }
    let error: Int32 = startThread(name: "grapevine-keys", stackBytes: 1 << 20) { [log] in
      var told: String?
      while true {
        sleep(Self.keyFileInterval)
        let warning: String? = keys.fileWarning
        if let warning, warning != told { log.complain(Terminal.printable(warning)) }
        told = warning
      }
    }
    if error != 0 { log.complain("cannot start a thread, so changes of the key file will not be reported") }
  }
}
