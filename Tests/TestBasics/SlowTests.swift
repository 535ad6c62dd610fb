// Decides whether the suites run that are only practical with optimization.

import Foundation

/// The condition of a suite that computes for 15 seconds or more in a debug build, such as a long simulation.
public enum SlowTests {
  /// Whether such suites run. `make test` optimizes the core in a debug build, so it sets the variable.
  public static let areEnabled: Bool = {
    #if DEBUG
      ProcessInfo.processInfo.environment["GRAPEVINE_SLOW_TESTS"] != nil
    #else
      true
    #endif
  }()

  /// Why such a suite is skipped.
  public static let reason: String = "too slow without optimization: run 'make test-all'"
}
