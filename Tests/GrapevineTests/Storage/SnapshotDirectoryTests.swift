import Foundation
import GrapevineCore
import TestSupport
import Testing

@testable import Grapevine

@Suite("The directory that members are kept in", .timeLimit(.minutes(5)))
struct SnapshotDirectoryTests {
  let temporary: TemporaryDirectory

  init() throws { temporary = try TemporaryDirectory() }

  @Test("the members of one run are those of the next; only the owner may read them")
  func roundTrip() throws {
    let path = temporary.file("data")
    do {
      let directory = try SnapshotDirectory(path)
      #expect(try directory.load() == (nil, .none))
      try directory.write(storedSnapshot(2))
      try directory.write(storedSnapshot(5))
    }
    let loaded = try SnapshotDirectory(path).load()
    #expect(loaded.stored == storedSnapshot(5))
    #expect(loaded.recovery == .loaded(members: 5))
    #expect(try temporary.mode(of: "data") == 0o700)
    #expect(try temporary.mode(of: "data/members") == 0o600)
    #expect(try FileManager.default.contentsOfDirectory(atPath: path).sorted() == ["lock", "members"])
  }

  @Test("a crash after the new file was written and before it got its name leaves the old one")
  func crash() throws {
    let directory = try SnapshotDirectory(temporary.path)
    try directory.write(storedSnapshot(2))
    let descriptor = Descriptor(raw: open(temporary.path, O_RDONLY | O_DIRECTORY))
    let replacement = FileReplacement(directory: descriptor.raw, name: "members")
    try replacement.prepare(SnapshotFormat.encode(storedSnapshot(5)))
    #expect(temporary.names == ["lock", "members", "members.new"])
    #expect(try directory.load().stored == storedSnapshot(2))
    // Neither this nor half a file is in the way of the next one.
    try temporary.write([1, 2, 3], to: "members.new")
    try directory.write(storedSnapshot(4))
    #expect(try directory.load().stored == storedSnapshot(4))
    #expect(temporary.names == ["lock", "members"])
  }

  @Test("a damaged file is set aside and survived; not more than ten are kept")
  func damaged() throws {
    let directory = try SnapshotDirectory(temporary.path)
    for round in 0..<12 {
      try temporary.write([UInt8(round)], to: "members")
      let loaded = try directory.load()
      #expect(loaded.stored == nil)
      guard case .damaged(let reason, let name) = loaded.recovery else {
        Issue.record("\(loaded.recovery)")
        return
      }
      #expect(reason == "it does not begin as a snapshot does")
      #expect(name == (round == 0 ? "members.damaged" : "members.damaged.\(min(round, 9))"))
      #expect(try temporary.read(name) == [UInt8(round)])
      #expect(try directory.load() == (nil, .none))
    }
    #expect(temporary.names.count == 11)
    try directory.write(storedSnapshot(1))
    #expect(try directory.load().recovery == .loaded(members: 1))
  }

  @Test("of a damaged file the whole members are remembered, and written again at once")
  func partlyDamaged() throws {
    let directory = try SnapshotDirectory(temporary.path)
    try directory.write(storedSnapshot(5))
    var bytes = try temporary.read("members")
    bytes[bytes.count - 20] ^= 1
    try temporary.write(bytes, to: "members")
    let loaded = try directory.load()
    #expect(loaded.stored == storedSnapshot(4))
    guard case .damaged(let reason, "members.damaged") = loaded.recovery else {
      Issue.record("\(loaded.recovery)")
      return
    }
    #expect(reason.hasSuffix("; 4 members in it are whole and remembered"), "\(reason)")
    #expect(try temporary.read("members.damaged") == bytes)
    #expect(try directory.load().recovery == .loaded(members: 4))
  }

  @Test("a file of a later version is refused by name and left as it is")
  func newer() throws {
    let directory = try SnapshotDirectory(temporary.path)
    let bytes = SnapshotFormat.magic + [0, 3] + [UInt8](repeating: 9, count: 200)
    try temporary.write(bytes, to: "members")
    let error = #expect(throws: SnapshotVersionError.self) { try directory.load() }
    #expect(error?.description.contains("their format is 3, this program knows 2") == true)
    #expect(try temporary.read("members") == bytes)
    #expect(temporary.names == ["lock", "members"])
  }

  @Test("a file of the next version is left as it is even where its records look like those of this one")
  func nextVersion() throws {
    let directory = try SnapshotDirectory(temporary.path)
    try directory.write(storedSnapshot(5))
    var bytes = try temporary.read("members")
    bytes[9] = 3
    try temporary.write(bytes, to: "members")
    #expect(throws: SnapshotVersionError.self) { try directory.load() }
    #expect(try temporary.read("members") == bytes && temporary.names == ["lock", "members"])
    // A version that no program will have soon is damage.
    bytes[8] = 0x80
    try temporary.write(bytes, to: "members")
    #expect(try directory.load().stored?.snapshot.members.count == 5)
  }

  @Test("messages of a later version are refused by name and left as they are")
  func newerMessages() throws {
    let directory = try SnapshotDirectory(temporary.path)
    try directory.write(StoredMessages(isComplete: true, writtenAt: 7, joinedAt: 3))
    let own = try temporary.read("messages")
    let later = Array("GVMSGSV3".utf8) + own.dropFirst(8) + [1]
    try temporary.write(later, to: "messages")
    let error = #expect(throws: SnapshotVersionError.self) { try directory.loadMessages() }
    #expect(error?.found == 3)
    #expect(try temporary.read("messages") == later)
    // The same file with a damaged version.
    try temporary.write(Array("GVMSGSV3".utf8) + own.dropFirst(8), to: "messages")
    #expect(try directory.loadMessages().setAside == "messages.damaged")
  }

  @Test(
    "an entry that is no file, or too long a one, is set aside without being read",
    arguments: ["pipe", "directory", "link", "long"])
  func strange(kind: String) throws {
    let path = temporary.file("members")
    switch kind {
    case "pipe": #expect(mkfifo(path, 0o600) == 0)
    case "directory": #expect(mkdir(path, 0o700) == 0)
    case "link": #expect(symlink("/dev/zero", path) == 0)
    default:
      try temporary.write([], to: "members")
      #expect(truncate(path, off_t(SnapshotFormat.byteLimit + 1)) == 0)
    }
    let directory = try SnapshotDirectory(temporary.path)
    let loaded = try directory.load()
    guard case .damaged(_, "members.damaged") = loaded.recovery else {
      Issue.record("\(loaded.recovery)")
      return
    }
    try directory.write(storedSnapshot(3))
    #expect(try directory.load().stored == storedSnapshot(3))
  }

  @Test("a second node is refused as long as the first is there")
  func lock() throws {
    var first: SnapshotDirectory? = try SnapshotDirectory(temporary.path)
    #expect(throws: SnapshotError.inUse(directory: temporary.path)) { try SnapshotDirectory(temporary.path) }
    #expect(try first?.load().recovery == SnapshotRecovery.none)
    first = nil
    _ = try SnapshotDirectory(temporary.path)
  }

  #if os(Linux)
    @Test("a node that leaves frees it at once, although a process that was just started still has its file")
    func inherited() throws {
      var first: SnapshotDirectory? = try SnapshotDirectory(temporary.path)
      let lock = temporary.path + "/" + SnapshotDirectory.lockName
      let open = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").first {
        (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)")) == lock
      }
      // As a child has it between its start and its program.
      let copy = dup(try #require(open.flatMap { Int32($0) }))
      defer { close(copy) }
      #expect(try first?.load().recovery == SnapshotRecovery.none)
      first = nil
      _ = try SnapshotDirectory(temporary.path)
    }
  #endif

  @Test("an unusable directory is an error with the cause and the remedy")
  func unusable() throws {
    let missing = temporary.file("a/b")
    #expect(throws: SnapshotError.notCreated(directory: missing, error: ENOENT)) {
      try SnapshotDirectory(missing)
    }
    try temporary.write([], to: "file")
    for path in [temporary.file("file"), temporary.file("file/below")] {
      #expect(throws: SnapshotError.notADirectory(path)) { try SnapshotDirectory(path) }
    }
    let obstacle = try Obstacle(in: temporary)
    #expect(throws: SnapshotError.unusable(directory: temporary.path, call: "open", error: EEXIST)) {
      try SnapshotDirectory(temporary.path)
    }
    try obstacle.remove()
    _ = try SnapshotDirectory(temporary.path)
  }

  /// Runs code without this thread's capabilities, so that permissions of files also bind root: see capset(2).
  private func withoutCapabilities(_ body: () throws -> Void) throws {
    guard geteuid() == 0 else { return try body() }
    typealias Call = @convention(c) (UnsafeMutablePointer<UInt32>, UnsafeMutablePointer<UInt32>) -> Int32
    func function(_ name: String) throws -> Call {
      unsafeBitCast(try #require(dlsym(dlopen(nil, RTLD_NOW), name)), to: Call.self)
    }
    let (get, set) = (try function("capget"), try function("capset"))
    // Version 3 and the calling thread. Its sets come in two halves, each effective, permitted and inheritable.
    var header: [UInt32] = [0x2008_0522, 0]
    var sets = [UInt32](repeating: 0, count: 6)
    try #require(get(&header, &sets) == 0)
    var reduced = [0, sets[1], sets[2], 0, sets[4], sets[5]]
    try #require(set(&header, &reduced) == 0)
    defer { #expect(set(&header, &sets) == 0) }
    try body()
  }

  @Test(
    "a directory that must not be written to is an error",
    .enabled(
      if: geteuid() != 0 || dlsym(dlopen(nil, RTLD_NOW), "capset") != nil,
      "root may write to any directory here"))
  func readOnly() throws {
    #expect(chmod(temporary.path, 0o500) == 0)
    let refusal = SnapshotError.unusable(directory: temporary.path, call: "open of lock", error: EACCES)
    try withoutCapabilities {
      #expect(throws: refusal) { try SnapshotDirectory(temporary.path) }
    }
    chmod(temporary.path, 0o700)
  }

  @Test("errors are sentences with a remedy")
  func texts() {
    let directory = "/data"
    let texts: [(SnapshotError, String)] = [
      (.notCreated(directory: directory, error: ENOENT), "create its parent directory first"),
      (.notCreated(directory: directory, error: EACCES), "grant the program write access"),
      (.notADirectory(directory), "choose another path"),
      (.inUse(directory: directory), "a directory of its own"),
      (.unusable(directory: directory, call: "write", error: ENOSPC), "free disk space"),
    ]
    for (error, advice) in texts {
      #expect(error.description.contains(directory) && error.description.contains(advice))
    }
  }

  #if os(Linux)
    /// Creates every new file on a disk that is full.
    static let onFullDisk: FileReplacement.Creation = { _, _ in open("/dev/full", O_WRONLY | O_CLOEXEC) }

    @Test("a full disk at the start is an error, and the directory is free again")
    func fullAtStart() throws {
      #expect(throws: SnapshotError.unusable(directory: temporary.path, call: "write", error: ENOSPC)) {
        try SnapshotDirectory(temporary.path, create: Self.onFullDisk)
      }
      _ = try SnapshotDirectory(temporary.path)
    }

    @Test("a disk that is full when the file is replaced leaves the old file, and nothing else")
    func fullLater() throws {
      let directory = try SnapshotDirectory(temporary.path)
      try directory.write(storedSnapshot(2))
      let descriptor = Descriptor(raw: open(temporary.path, O_RDONLY | O_DIRECTORY))
      let replacement = FileReplacement(
        directory: descriptor.raw, name: "members", create: Self.onFullDisk)
      #expect(throws: FileFault(call: "write", error: ENOSPC)) {
        try replacement.replace(with: SnapshotFormat.encode(storedSnapshot(5)))
      }
      #expect(try directory.load().stored == storedSnapshot(2))
      #expect(temporary.names == ["lock", "members"])
    }
  #endif
}
