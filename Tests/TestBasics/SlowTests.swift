// Decides whether to run the tests that take minutes in a debug build.

import Foundation

/// Whether tests that are only practical with optimization run. `make test` and `make race` set the variable.
public let runsSlowTests: Bool = {
  #if DEBUG
    ProcessInfo.processInfo.environment["GRAPEVINE_SLOW_TESTS"] != nil
  #else
    true
  #endif
}()
