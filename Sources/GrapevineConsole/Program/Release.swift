// Which release the commands are of.

/// The release of all commands. Packages, manual pages and libpittacus read their version from here.
///
/// The newest section of CHANGELOG.md has the same one. `make release` tags a commit with it.
package enum Release {
  package static let version = "0.10.0"
}
