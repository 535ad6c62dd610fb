// Finds the containers that only seem to share a file of states.
//
// SQLite keeps its journal beside the file. Processes that see one file in different folders miss each other's journals, and a crash then
// damages the file (https://sqlite.org/howtocorrupt.html, "Multiple links to the same file"). So each host locks a byte that stands for
// its folder, far beyond the bytes that SQLite locks, and is refused when another host has locked another byte.

import CGrapevineSQLite
import Grapevine
import GrapevinePlatform
import Synchronization

#if os(Linux)
  import CGrapevineLinux
#endif

/// The lock of one store on its folder's byte.
final class StateFilePlace {
  static let mountedAlone: String =
    "is mounted without its folder, so its journal stays in one container, and a crash can damage it: mount the whole folder"
  static let fromImage: String =
    "is part of the container's image, so each container changes a copy of its own: keep it in a mounted folder"

  /// Closing a descriptor releases SQLite's locks of the whole process (fcntl(2)). So the last store of a file closes all descriptors.
  private static let files: Mutex<[FileIdentity: (stores: Int, unused: [Int32])]> = Mutex([:])

  private(set) var isMountedAlone: Bool = false
  private let file: FileIdentity
  private let descriptor: Int32

  /// Returns when a file of an overlay filesystem was created; nil for other files. The first opening for writing copies a file of the
  /// image, and only this time tells the copy from the original (https://docs.kernel.org/filesystems/overlayfs.html, "Non-directories").
  static func overlayBirth(of path: String) -> Int64? {
    #if os(Linux)
      if case let birth = gv_overlay_birth(path), birth != 0 { return birth }
    #endif
    return nil
  }

  init(_ path: String) throws(StoreFault) {
    guard let file = FileIdentity(following: path) else {
      throw StoreFault(code: SQLITE_CANTOPEN, "was deleted while it was opened")
    }
    self.file = file
    descriptor = Self.files.withLock { files in
      files[file, default: (0, [])].stores += 1
      return files[file]?.unused.popLast() ?? open(path, O_RDONLY | O_CLOEXEC)
    }
    #if os(Linux)
      isMountedAlone = gv_is_mount_point(path) != 0
      let folder: FileIdentity? =
        isMountedAlone
        ? path.lastIndex(of: "/").flatMap { FileIdentity(following: String(path[...$0])) } : nil
      guard gv_lock_folder(descriptor, folder.map { $0.device << 32 ^ $0.inode } ?? 0) == 0 else {
        throw StoreFault(
          code: SQLITE_MISMATCH,
          "is open at another host that sees it in another folder, so a crash would damage it: mount the whole folder in all containers",
          reason: .other)
      }
    #endif
  }

  deinit {
    #if os(Linux)
      gv_unlock_folder(descriptor)
    #endif
    Self.files.withLock { [file, descriptor] files in
      files[file]?.stores -= 1
      if descriptor >= 0 { files[file]?.unused.append(descriptor) }
      guard files[file]?.stores == 0 else { return }
      for unused in files.removeValue(forKey: file)?.unused ?? [] { close(unused) }
    }
  }
}
