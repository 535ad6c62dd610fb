// Files of secrets: who may read them, also where platforms hand them to a program through links and on
// mounts of their own.
//
// Sources: Kubernetes, "Secrets": each key is a link to ..data/KEY on a read-only mount, with mode 0644
// unless defaultMode overrides it. Docker, "Manage sensitive data with Docker secrets": /run/secrets/NAME
// with mode 0444, mounted read-only. systemd.exec(5), LoadCredential=: files in the directory
// CREDENTIALS_DIRECTORY, which is a read-only mount. Docker Compose mounts a file of the host read-only with
// the host's owner, and copies secrets of `environment:` into the container (pkg/compose/create.go,
// secrets.go). Podman mounts secrets read-only in read-only containers alone
// (libpod/container_internal_common.go). Copies and mounts that can be written are files of root with mode
// 0444 in /run/secrets.

import GrapevinePlatform

/// Where a file of secrets is, and whether others can read or exchange it.
package enum SecretPlace {
  /// The longest chain of links. Chosen here: Kubernetes has one.
  private static let linkLimit = 4

  /// Opens a file to read, through links that nobody else can exchange.
  ///
  /// - Returns: Its descriptor, or minus the error number: ELOOP for another link.
  package static func open(_ path: String) -> Int32 {
    var path = path
    for _ in 0...linkLimit {
      let opened: Int32 = GrapevinePlatform.open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK)
      let descriptor: Int32 = opened >= 0 ? opened : -errno
      guard descriptor == -ELOOP, isSafe(link: path), let target = target(of: path) else { return descriptor }
      path = target.hasPrefix("/") ? target : directory(of: path) + target
    }
    return -ELOOP
  }

  /// Checks the owner and mode of an open file.
  ///
  /// - Parameter user: Another user who may own it.
  /// - Returns: Why it is not safe enough for secrets, and the remedy; nil when it is.
  package static func fault(of descriptor: Int32, at path: String, for user: uid_t? = nil) -> String? {
    var status = stat()
    guard fstat(descriptor, &status) == 0 else {
      return "\(path) cannot be accessed: \(String(cString: strerror(errno)))"
    }
    guard status.st_mode & S_IFMT == S_IFREG else { return "\(path) is not a file: name one" }
    let isHandedOver = isMounted(descriptor, at: path) || status.st_uid == 0 && isInSecrets(path)
    guard [geteuid(), user].contains(status.st_uid) || isHandedOver else {
      return foreign(path, owner: status.st_uid)
    }
    // 0600 or less: nothing for the group and others, and nothing to execute. The platform decides who may
    // read a file that it provides to this program, since outsiders cannot reach it. Nobody else may write it
    // there either.
    let mode = status.st_mode & 0o7777
    let allowed: mode_t = isHandedOver ? 0o644 : isOnGroupVolume(status, at: path) ? 0o660 : 0o600
    guard mode & ~allowed != 0 else { return nil }
    // A container cannot change a file that was handed over. With mode 0600 its user might not be able to read it.
    let remedy =
      isHandedOver
      ? "set mode \(octal(UInt32(mode & 0o644))) at its source, with chmod on the host or in the platform's settings"
      : "run 'chmod 600 \(path)'"
    return
      "\(path) has unsafe permissions for a file of secrets (mode \(octal(UInt32(mode)))): \(remedy), "
      + "and rotate its secrets if other users may have read them"
  }

  /// Returns the error for another user's file. Root is not advised to change the owner, since a service that
  /// runs as the owner needs the file.
  private static func foreign(_ path: String, owner: uid_t) -> String {
    let user = geteuid()
    let name = getpwuid(owner).map { String(cString: $0.pointee.pw_name) } ?? "#\(owner)"
    let advice =
      user == 0
      ? "run this command as that user, with 'runuser -u \(name) --' before it"
      : "run 'chown \(user) \(path)', or run it as that user"
    return "\(path) belongs to user \(owner) and the program runs as \(user): \(advice)"
  }

  private static func octal(_ mode: UInt32) -> String {
    let digits = String(mode, radix: 8)
    return String(repeating: "0", count: max(0, 4 - digits.count)) + digits
  }

  /// Whether the file was mounted for this program: by itself or with its directory, and read-only.
  ///
  /// A service may see the whole system read-only (systemd.exec(5), ProtectSystem=), so that alone proves
  /// nothing.
  private static func isMounted(_ descriptor: Int32, at path: String) -> Bool {
    var (file, directory, parent, system) = (stat(), stat(), stat(), statvfs())
    let name = Self.directory(of: path)
    guard fstat(descriptor, &file) == 0, stat(name, &directory) == 0, stat(name + "..", &parent) == 0,
      fstatvfs(descriptor, &system) == 0
    else { return false }
    return UInt(system.f_flag) & UInt(ST_RDONLY) != 0
      && (file.st_dev != directory.st_dev || directory.st_dev != parent.st_dev)
  }

  /// Whether the file belongs to a group of this process, in a directory that gives that group to all its files.
  ///
  /// The kubelet makes a volume so for a pod with `fsGroup`, and adds mode 0660 to its files at each mount (Kubernetes,
  /// pkg/volume/volume_linux.go).
  private static func isOnGroupVolume(_ file: stat, at path: String) -> Bool {
    var directory = stat()
    guard stat(Self.directory(of: path), &directory) == 0, directory.st_mode & S_ISGID != 0,
      directory.st_gid == file.st_gid
    else { return false }
    var groups = [gid_t](repeating: 0, count: Int(max(0, getgroups(0, nil))))
    let count = getgroups(Int32(groups.count), &groups)
    return file.st_gid == getegid() || groups.prefix(Int(max(0, count))).contains(file.st_gid)
  }

  /// Whether the file is in the directory of a container's secrets, and only root can exchange it.
  private static func isInSecrets(_ path: String) -> Bool {
    var (directory, secrets) = (stat(), stat())
    guard stat(Self.directory(of: path), &directory) == 0, stat("/run/secrets", &secrets) == 0 else {
      return false
    }
    return directory.st_dev == secrets.st_dev && directory.st_ino == secrets.st_ino && directory.st_uid == 0
      && directory.st_mode & 0o022 == 0
  }

  /// Whether only root and this user can exchange a link: others may not write to its directory, or only to what is
  /// their own there (the sticky bit, inode(7)).
  private static func isSafe(link: String) -> Bool {
    var (own, directory) = (stat(), stat())
    guard lstat(link, &own) == 0, stat(Self.directory(of: link), &directory) == 0 else { return false }
    let trusted = [0, geteuid()]
    guard trusted.contains(own.st_uid), trusted.contains(directory.st_uid) else { return false }
    return directory.st_mode & 0o022 == 0 || directory.st_mode & 0o1000 != 0
  }

  private static func directory(of path: String) -> String {
    path.lastIndex(of: "/").map { String(path[...$0]) } ?? "./"
  }

  private static func target(of link: String) -> String? {
    let bytes = [UInt8](unsafeUninitializedCapacity: Int(PATH_MAX)) { buffer, count in
      count = buffer.withMemoryRebound(to: CChar.self) { text in
        text.baseAddress.map { max(0, readlink(link, $0, text.count)) } ?? 0
      }
    }
    return bytes.isEmpty || bytes.count == Int(PATH_MAX) ? nil : String(decoding: bytes, as: UTF8.self)
  }
}
