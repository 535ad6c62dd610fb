// How a user opens a running web server.

/// The URL of a running `grapevine-web`, and what it requires of its clients.
package struct PageLink: Sendable {
  /// What protects the server.
  package enum Access: Sendable {
    /// The server has `--metrics-only`.
    case metricsOnly
    /// The secret in the file of `--http-token`.
    case tokenFile
    /// A token that the server generated at startup.
    case generated(String)
  }

  /// The server's URL, which contains no token.
  package let url: String
  private let access: Access

  package init(url: String, access: Access) { (self.url, self.access) = (url, access) }

  /// Reads the line that `write(to:)` wrote; returns nil for any other line.
  package init?(_ line: JSONValue) {
    guard let url = line["url"]?.text else { return nil }
    let other: Access = line["metricsOnly"]?.truth == true ? .metricsOnly : .tokenFile
    self.init(url: url, access: line["token"]?.text.map(Access.generated) ?? other)
  }

  package func write(to object: inout JSONWriter) {
    object.field("url", url)
    switch access {
    case .metricsOnly: object.field("metricsOnly", true)
    case .tokenFile: break
    case .generated(let token): object.field("token", token)
    }
  }

  /// The URL to open in a browser, including a generated token; nil if the server has no page.
  package var pageURL: String? {
    switch access {
    case .metricsOnly: nil
    case .tokenFile: url
    case .generated(let token): "\(url)?token=\(token)"
    }
  }

  /// Returns a sentence with the URL of the page, or of the metrics.
  package func sentence(showsToken: Bool) -> String {
    switch access {
    case .metricsOnly: "the metrics are at \(url)metrics"
    case .tokenFile: "the web page is at \(url)?token=SECRET, with the secret of --http-token"
    case .generated where showsToken: "the web page is at \(pageURL ?? url)"
    case .generated: "the web page is at \(url) and needs a token: open the URL that 'grapevine info' prints"
    }
  }
}
