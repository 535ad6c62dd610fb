// Memory for key material: locked, guarded and zeroed by libsodium.

import CGrapevineSodium

/// A few bytes between guard pages. They are kept out of swap and core dumps where the system allows it, and
/// zeroed when their owner is destroyed.
///
/// It cannot be copied, and so neither printed nor captured by accident. Only its owner writes, before it
/// shares it.
struct SecretMemory: ~Copyable, @unchecked Sendable {
  let base: UnsafeMutableRawPointer
  let count: Int

  /// Reserves `count` bytes, all zero.
  ///
  /// Memory beyond the limit for locked memory (`ulimit -l`) is not locked, but it is zeroed in the end like all
  /// other.
  init(count: Int) throws(SecurityError) {
    guard sodium_init() >= 0 else {
      throw SecurityError(.library, "libsodium could not be started: does the system offer random bytes?")
    }
    guard count > 0, let base = sodium_malloc(count) else {
      throw SecurityError(.memory, "no memory for \(count) secret bytes: raise the program's memory limit")
    }
    sodium_memzero(base, count)
    self.base = base
    self.count = count
  }

  // Zeroes before it frees.
  deinit { sodium_free(base) }

  var bytes: UnsafeMutableRawBufferPointer { UnsafeMutableRawBufferPointer(start: base, count: count) }

  /// Returns a pointer to the bytes from `offset` on, for C functions; the caller stays within `count`.
  func pointer(at offset: Int = 0) -> UnsafeMutablePointer<UInt8> {
    (base + offset).assumingMemoryBound(to: UInt8.self)
  }
}
