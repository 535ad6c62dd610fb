// The notice that the process may open no more files.

import GrapevineCore
import GrapevineTransport

extension Notice.Kind {
  /// The process has reached its limit of open files, so this member closes idle connections in order to open
  /// new ones.
  ///
  /// Raise the limit with `ulimit -n`, or with `LimitNOFILE=` in a systemd service.
  public static let filesUsedUp: Notice.Kind = Notice.Kind("filesUsedUp") { _ in
    """
    this process has reached its limit of open files, so it closes idle connections to open new ones: raise \
    the limit (ulimit -n, or LimitNOFILE= in a systemd service)
    """
  }
}

extension GossipNode {
  /// Reports a notice when connections run out of file descriptors.
  func watchFiles(of transport: any DatagramTransport) {
    let streams = transport as? StreamTransport ?? (transport as? FallbackTransport)?.streams
    streams?.didRunOutOfFiles = { [notices = client.notices] in notices.send(Notice(.filesUsedUp)) }
  }
}
