// Patterns for the names and tags of members.

import GrapevinePlatform

/// Matches text as fnmatch(3) does.
package enum ShellPattern {
  /// Whether a text is like a pattern of the shell.
  package static func isLike(_ pattern: String, _ text: String) -> Bool { fnmatch(pattern, text, 0) == 0 }
}
