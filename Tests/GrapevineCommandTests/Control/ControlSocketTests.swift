// The places of control sockets, and files that may be there already.

import Foundation
import GrapevineConsole
import TestSupport
import Testing

@testable import GrapevineAgent
@testable import GrapevineClient
@testable import GrapevineControl

@Suite("Control socket: its location, stale and live sockets", .timeLimit(.minutes(5)))
struct ControlSocketTests {
  /// A directory of control sockets.
  struct Folder {
    let directory: TemporaryDirectory
    let place: ControlPlace
    var path: String { directory.path }

    init() throws {
      directory = try TemporaryDirectory()
      place = ControlPlace(directory: directory.path)
    }

    /// Leaves a socket behind as a process does that was killed.
    func leaveDead(_ path: String) throws {
      close(try ControlSocket.create(at: path).descriptor)
    }
  }

  /// The text of the body's error.
  func failure(_ body: () throws -> Void) -> String {
    do {
      try body()
      return "no failure"
    } catch {
      return "\(error)"
    }
  }

  @Test("the location is below an absolute XDG_RUNTIME_DIR, else below /tmp with the user's number")
  func place() {
    let path = { ControlPlace(runtimeDirectory: $0, user: 42).path(port: 7_946) }
    #expect(path("/run/user/42") == "/run/user/42/grapevine/7946.sock")
    #expect(path("/run/user/42//") == "/run/user/42/grapevine/7946.sock")
    #expect(path(nil) == "/tmp/grapevine-42/7946.sock")
    #expect(path("") == "/tmp/grapevine-42/7946.sock")
    #expect(path("run") == "/tmp/grapevine-42/7946.sock")
  }

  @Test("directory and socket are their user's alone")
  func modes() throws {
    let folder = try Folder()
    let place = ControlPlace(directory: folder.path + "/new")
    try place.prepare()
    #expect(try folder.directory.mode(of: "new") == 0o700)
    let socket = try ControlSocket.create(at: place.path(port: 1))
    #expect(try folder.directory.mode(of: "new/1.sock") == 0o600)
    close(socket.descriptor)
  }

  @Test("a directory that others may write to, a link to one, and a file instead of it are refused")
  func badDirectories() throws {
    let folder = try Folder()
    try folder.directory.setMode(0o770)
    #expect(failure { try folder.place.prepare() }.contains("is writable by other users"))
    #expect(failure { _ = try folder.place.sockets() }.contains("is writable by other users"))
    try folder.directory.setMode(0o755)
    #expect(failure { try folder.place.prepare() } == "no failure")
    let link = ControlPlace(directory: folder.path + "/link")
    try FileManager.default.createSymbolicLink(atPath: link.directory, withDestinationPath: folder.path)
    #expect(failure { try link.prepare() }.contains("is not a directory"))
    let file = ControlPlace(directory: folder.path + "/file")
    try Data().write(to: URL(filePath: file.directory))
    #expect(failure { try file.prepare() }.contains("is not a directory"))
    let missing = ControlPlace(directory: folder.path + "/no/such")
    #expect(failure { try missing.prepare() }.contains("cannot be created: No such file"))
    #expect(try missing.sockets() == [])
  }

  @Test("a dead agent's socket is replaced, a living one's and a file are not")
  func inTheWay() throws {
    let folder = try Folder()
    let path = folder.path + "/1.sock"
    try folder.leaveDead(path)
    let socket = try ControlSocket.create(at: path)
    #expect(failure { _ = try ControlSocket.create(at: path) }.contains("another process listens at \(path)"))
    #expect(!UnixSocket.isDead(path))
    socket.remove()
    #expect(!FileManager.default.fileExists(atPath: path))
    // Once another's, it is not removed.
    let next = try ControlSocket.create(at: path)
    socket.remove()
    #expect(FileManager.default.fileExists(atPath: path))
    for socket in [socket, next] { close(socket.descriptor) }
    try Data("text".utf8).write(to: URL(filePath: folder.path + "/2.sock"))
    #expect(failure { _ = try ControlSocket.create(at: folder.path + "/2.sock") }.contains("is not a socket"))
    #expect(try Data(contentsOf: URL(filePath: folder.path + "/2.sock")) == Data("text".utf8))
  }

  @Test("a path that is too long, empty or in no directory is refused with a message")
  func badPaths() throws {
    let long = "/tmp/" + String(repeating: "x", count: UnixSocket.pathLimit - 4)
    #expect(
      failure { _ = try ControlSocket.create(at: long) }.hasSuffix(
        "has \(UnixSocket.pathLimit + 1) bytes; a socket's path has at most \(UnixSocket.pathLimit)"))
    #expect(failure { _ = try ControlSocket.create(at: "") } == "\"\" is not a valid file name")
    #expect(failure { _ = try ControlSocket.create(at: "/no/such/1.sock") }.contains("No such file"))
    let folder = try Folder()
    let longest =
      folder.path + "/" + String(repeating: "x", count: UnixSocket.pathLimit - 1 - folder.path.utf8.count)
    close(try ControlSocket.create(at: longest).descriptor)
    #expect(FileManager.default.fileExists(atPath: longest))
  }

  @Test("without --agent the only live socket is found; none and several are errors with the remedy")
  func onlySocket() throws {
    let folder = try Folder()
    let place = folder.place
    try folder.leaveDead(place.path(port: 1))
    try Data().write(to: URL(filePath: folder.path + "/other.sock"))
    let search = AgentSearch(places: [place], usual: nil)
    #expect(failure { _ = try search.path(of: "") }.contains("start one with 'grapevine agent'"))
    let first = try ControlSocket.create(at: place.path(port: 20))
    #expect(try search.path(of: "") == first.path)
    #expect(try search.path(of: "20") == first.path)
    #expect(try search.path(of: "./20") == "./20")
    let second = try ControlSocket.create(at: place.path(port: 3))
    let text = failure { _ = try search.path(of: "") }
    #expect(text == "2 agents run here: choose one with --agent\n  --agent 3\n  --agent 20")
    for socket in [first, second] { close(socket.descriptor) }
  }

  @Test("an agent is found in any of the locations, by itself and by its port")
  func severalPlaces() throws {
    let (login, service) = (try Folder(), try Folder())
    let search = AgentSearch(places: [login.place, service.place], usual: nil)
    try login.leaveDead(login.place.path(port: 7))
    let socket = try ControlSocket.create(at: service.place.path(port: 7))
    defer { close(socket.descriptor) }
    #expect(try search.path(of: "") == socket.path)
    #expect(try search.path(of: "7") == socket.path)
    #expect(try search.path(of: "8") == login.place.path(port: 8))
    let usual = AgentSearch(places: [login.place, service.place], usual: "7")
    #expect(try usual.path(of: "") == socket.path)
    let nobody = AgentSearch(places: [login.place], usual: nil)
    #expect(failure { _ = try nobody.path(of: "") }.contains("looked in \(login.path)"))
  }

  @Test("an agent of another user is sent no request, and the error names the remedy")
  func strangers() throws {
    let folder = try Folder()
    let socket = try ControlSocket.create(at: folder.place.path(number: 1))
    defer { close(socket.descriptor) }
    func ask(_ trusted: [uid_t]) -> String {
      failure { _ = try ControlConnection(path: socket.path, request: "members", trusted: trusted) }
    }
    #expect(ask([geteuid(), 0]) == "no failure")
    let text = ask([geteuid() &+ 1])
    #expect(text.contains("another user (\(geteuid())) listens at \(socket.path), so no request was sent"))
    #expect(text.contains("sudo -u '#\(geteuid())'") && text.contains("--agent"))
    // Of both connections only the first has brought something.
    var bytes = [UInt8](repeating: 0, count: 64)
    for expected in ["members\n", ""] {
      let client = UnixSocket.accept(socket.descriptor)
      #expect(client >= 0)
      let count = read(client, &bytes, bytes.count)
      #expect(String(decoding: bytes.prefix(max(0, count)), as: UTF8.self) == expected)
      close(client)
    }
  }

  @Test("a file that replaced a control socket is neither changed nor removed")
  func replaced() throws {
    let folder = try Folder()
    let socket = try ControlSocket.create(at: folder.path + "/1.sock")
    defer { close(socket.descriptor) }
    let (files, file) = (FileManager.default, folder.path + "/file")
    try Data("text".utf8).write(to: URL(filePath: file))
    try files.setAttributes([.posixPermissions: 0o640], ofItemAtPath: file)
    try files.removeItem(atPath: socket.path)
    try files.createSymbolicLink(atPath: socket.path, withDestinationPath: file)
    #expect(failure { _ = try ControlSocket.create(at: socket.path) }.contains("is not a socket"))
    socket.remove()
    #expect(try files.destinationOfSymbolicLink(atPath: socket.path) == file)
    #expect(try folder.directory.mode(of: "file") == 0o640)
  }
}
