// The notice that the process may open no more files.

import GrapevineCore
import GrapevineTransport

extension Notice.Kind {
  /// The process may open no more files, so this node closes idle connections to open others.
  public static let filesUsedUp = Notice.Kind("filesUsedUp") { _ in
    "this process may open no more files, so connections to members take turns: allow more (ulimit -n, or LimitNOFILE= "
      + "of a service)"
  }
}

extension GossipNode {
  /// Reports a notice when connections run out of file descriptors.
  func watchFiles(of transport: any DatagramTransport) {
    let streams = transport as? StreamTransport ?? (transport as? FallbackTransport)?.streams
    streams?.didRunOutOfFiles = { [notices = client.notices] in notices.tell(Notice(.filesUsedUp)) }
  }
}
