// Work that would dominate the time of unoptimized tests. `make test` optimizes this module.

import Foundation

extension [UInt8] {
  /// Creates bytes from their indexes, without the generic calls of an unoptimized `map`.
  public init(count: Int, _ byte: (_ index: Int) -> UInt8) { self = (0..<count).map(byte) }
}

/// Keeps Swift Testing from recording a backtrace at every `throw` of this process. A flood throws `wouldBlock` millions of times.
///
/// It clears the runtime's hooks that the library sets in Sources/_TestingInternals/WillThrow.cpp. Failures keep their errors and lines.
public func omitBacktraces() {
  for name in ["_swift_willThrow", "_swift_willThrowTypedImpl"] {
    dlsym(dlopen(nil, RTLD_NOW), name)?.storeBytes(of: 0, as: Int.self)
  }
}
