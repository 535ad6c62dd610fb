// `grapevine web`: the web page is a program of its own, beside this one, so that agents load no server for browsers.

import GrapevineConsole

/// Executes `grapevine-web`, which was built into the same directory.
package enum WebCommand {
  package static let program = SiblingProgram(
    command: "web", remedy: "install the package grapevine-web, or build it with 'make web'")

  /// The page's default address.
  package static let address = "127.0.0.1:7980"
}
