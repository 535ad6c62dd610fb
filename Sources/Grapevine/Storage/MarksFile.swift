// The file `DIR/marks`, which is changed in place before the application gets messages.
//
// A write reaches the system's cache before it returns, and so outlasts the process (POSIX, write(2): a later read returns the new
// data). A mapped file would be cheaper, but ends the process with SIGBUS when the file is truncated or the disk is full (mmap(2)).

import GrapevinePlatform

/// The open file.
final class MarksFile {
  static let name: String = "marks"

  private let file: Descriptor

  /// Replaces the file with new content, and opens it. Where that fails, the old file is removed.
  init?(_ bytes: [UInt8], in directory: Int32) {
    let isWritten: Bool =
      (try? FileReplacement(directory: directory, name: Self.name).replace(with: bytes)) != nil
    let opened = uninterrupted {
      isWritten ? openat(directory, Self.name, O_WRONLY | O_CLOEXEC | O_NOFOLLOW) : -1
    }
    guard opened.result >= 0 else {
      unlinkat(directory, Self.name, 0)
      return nil
    }
    file = Descriptor(raw: opened.result)
  }

  /// Writes bytes at an offset, and returns whether all were written.
  func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) -> Bool {
    uninterrupted { pwrite(file.raw, bytes.baseAddress, bytes.count, off_t(offset)) }.result == bytes.count
  }

  /// Writes the changes to the disk, or else empties the file.
  func synchronize() { if (try? FileReplacement.synchronize(file.raw)) == nil { clear() } }

  /// Empties the file, which also works on a full disk.
  func clear() { _ = uninterrupted { ftruncate(file.raw, 0) } }

  /// A number that changes with each start of the machine; 0 where the system names none.
  static var boot: UInt64 {
    var text: [UInt8] = [UInt8](repeating: 0, count: 64)
    #if canImport(Darwin)
      // xnu, bsd/kern/kern_sysctl.c: a UUID that the kernel draws at its start.
      var count: Int = text.count
      guard sysctlbyname("kern.bootsessionuuid", &text, &count, nil, 0) == 0 else { return 0 }
    #else
      // random(4): a UUID that is generated once after each boot.
      let opened = uninterrupted { open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC) }
      guard opened.error == 0 else { return 0 }
      let file: Descriptor = Descriptor(raw: opened.result)
      let count: Int = uninterrupted { read(file.raw, &text, 64) }.result
    #endif
    return count > 0 ? SnapshotFormat.checksum(text[..<count]) | 1 : 0
  }
}
