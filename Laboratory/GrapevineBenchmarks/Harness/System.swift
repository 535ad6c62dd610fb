// Functions of the system for benchmarks: clocks, memory, other processes.

import GrapevineCore
import GrapevinePlatform
import GrapevineTransport

/// A failure that makes a benchmark impossible.
struct BenchmarkError: Error, CustomStringConvertible {
  var description: String
  init(_ description: String) { self.description = description }
}

enum System {
  /// Prints a line at once, also into a pipe; ends the program where that cannot be done.
  static func print(_ line: String) { write(line, to: 1) }

  /// Prints a line on standard error.
  static func complain(_ line: String) { write(line, to: 2) }

  private static func write(_ line: String, to descriptor: Int32) {
    Array((line + "\n").utf8).withUnsafeBytes { bytes in
      var offset = 0
      while offset < bytes.count {
        let written = Glibc.write(descriptor, bytes.baseAddress.map { $0 + offset }, bytes.count - offset)
        guard written > 0 else {
          guard descriptor == 1 else { return }
          let reason = String(cString: strerror(errno))
          complain("grapevine bench: standard output cannot be written: \(reason)")
          exit(1)
        }
        offset += written
      }
    }
  }

  /// User and system time of this process, in nanoseconds.
  static var cpuNanoseconds: UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
  }

  /// Waits.
  static func sleep(nanoseconds: UInt64) {
    var time = timespec(tv_sec: Int(nanoseconds / 1_000_000_000), tv_nsec: Int(nanoseconds % 1_000_000_000))
    nanosleep(&time, nil)
  }

  /// The whole of a small file, also one of /proc.
  static func contents(of path: String) -> String? {
    let descriptor = open(path, O_RDONLY)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 65_536)
    while true {
      let count = read(descriptor, &chunk, chunk.count)
      guard count > 0 else { break }
      bytes.append(contentsOf: chunk[0..<count])
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  /// Resident memory of a process in KiB, in all and without pages of files.
  static func residentKiB(of process: pid_t) -> (all: Double, anonymous: Double)? {
    guard let status = contents(of: "/proc/\(process)/status") else { return nil }
    func field(_ name: String) -> Double? {
      guard let line = status.split(separator: "\n").first(where: { $0.hasPrefix(name + ":") }) else {
        return nil
      }
      return line.split(whereSeparator: { $0 == " " || $0 == "\t" }).dropFirst().first.flatMap {
        Double(String($0))
      }
    }
    guard let all = field("VmRSS"), let anonymous = field("RssAnon") else { return nil }
    return (all, anonymous)
  }

  /// Has the system read a file from the disk again, as after a start of the machine. How a linker wrote it decides how much
  /// of it else comes into memory at once.
  static func forget(_ path: String) {
    #if os(Linux)
      let file = open(path, O_RDONLY)
      guard file >= 0 else { return }
      // Only what is on the disk can be forgotten (posix_fadvise(2)).
      fsync(file)
      posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED)
      close(file)
    #endif
  }

  static func sizeOfFile(_ path: String) -> Double? {
    var info = stat()
    return stat(path, &info) == 0 ? Double(info.st_size) : nil
  }

  /// The folder of this executable, with a slash at the end.
  static var executableFolder: String {
    let path = executable
    return path.lastIndex(of: "/").map { String(path[...$0]) } ?? "./"
  }

  /// The path of this executable.
  static var executable: String {
    var buffer = [UInt8](repeating: 0, count: 4_096)
    let count = buffer.withUnsafeMutableBytes { bytes -> Int in
      guard let base = bytes.baseAddress else { return 0 }
      return readlink("/proc/self/exe", base.assumingMemoryBound(to: CChar.self), bytes.count)
    }
    guard count > 0 else { return CommandLine.arguments.first ?? "grapevine-bench" }
    return String(decoding: buffer[0..<count], as: UTF8.self)
  }

  /// The output of a plain C program of Laboratory/Benchmarks/floor.
  static func floor(_ program: String, _ arguments: [String]) throws -> String {
    try Child.lastLine(path(of: "out/floor/" + program), arguments)
  }

  /// Finds a file that `make bench` builds or unpacks, by its path from the root of the repository.
  static func path(of file: String) throws -> String {
    let roots = ["", executableFolder + "../../", executableFolder + "../../../"]
    guard let root = roots.first(where: { access($0 + file, X_OK) == 0 }) else {
      throw BenchmarkError("\(file) is missing: run `make bench`")
    }
    return root + file
  }
}

/// A folder that nobody else can read; it goes with the value.
final class TemporaryFolder {
  let path: String
  private var files: [String] = []

  init() throws {
    var template = Array("/tmp/grapevine-bench-XXXXXX".utf8CString)
    let made = template.withUnsafeMutableBufferPointer { buffer in
      buffer.baseAddress.flatMap { mkdtemp($0) } != nil
    }
    guard made else { throw BenchmarkError("no folder can be made below /tmp") }
    path = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  deinit {
    for file in files { unlink(file) }
    rmdir(path)
  }

  /// The path of a file in it, which goes with it.
  func file(_ name: String) -> String {
    files.append(path + "/" + name)
    return path + "/" + name
  }
}
