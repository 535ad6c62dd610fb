// A file of keys that was replaced while the agent runs. It may lock the agent out at its next start.

import GrapevineConsole
import GrapevineSecurity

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
  /// The time between two checks. Chosen here: whoever replaced the file is still there.
  private static var keyFileInterval: Duration { .seconds(5) }

  /// Warns whenever the file begins to differ from the keys in use.
  func watchKeyFile() {
    guard let keys else { return }
    Task(executorPreference: loop) { [log] in
      var told: String?
      while (try? await Task.sleep(for: Self.keyFileInterval)) != nil {
        let warning: String? = await blocking("grapevine-keys") { keys.fileWarning }
        if let warning, warning != told { log.complain(Terminal.printable(warning)) }
        told = warning
      }
    }
  }
}
