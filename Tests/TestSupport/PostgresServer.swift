// Debian's PostgreSQL and PgBouncer, as `make test-tools` unpacks them.

import Foundation

#if os(Linux)
  /// A server on a socket in a temporary folder.
  public final class PostgresServer: Sendable {
    struct Failure: Error { let text: String }

    private static let unpacked = Repository.root.appending(path: ".build/postgresql/usr").path
    private static let version = try? FileManager.default.contentsOfDirectory(
      atPath: unpacked + "/lib/postgresql"
    ).max()
    /// Whether the programs are there.
    public static let isUnpacked =
      version != nil && FileManager.default.fileExists(atPath: unpacked + "/sbin/pgbouncer")

    private let folder: TemporaryDirectory

    /// The connection string of its owner.
    public var address: String { "host=\(folder.path) user=test dbname=postgres" }

    /// The folder of its socket.
    public var host: String { folder.path }

    /// Creates a database or a standby of another server, and starts the server.
    public init(following primary: PostgresServer? = nil) throws {
      folder = try TemporaryDirectory(mode: 0o777)
      // The server refuses to run as root, and another user may not be able to read the checkout.
      try FileManager.default.copyItem(atPath: Self.unpacked, toPath: folder.file("usr"))
      if let primary {
        try run(
          "pg_basebackup", "--no-sync", "-R", "-c", "fast", "-d", primary.address, "-D", folder.file("data"))
      } else {
        try run(
          "initdb", "--no-sync", "--auth=trust", "--encoding=UTF8", "--no-locale", "--username=test",
          folder.file("data"))
      }
      try start()
    }

    /// Changes a setting, and waits until new connections have it.
    public func set(_ name: String, _ value: String) throws {
      try query("ALTER SYSTEM SET \(name) = '\(value)'")
      try query("SELECT pg_reload_conf()")
      guard try blockUntil({ try query("SHOW " + name) == [value] }) else {
        throw Failure(text: "\(name) is not \(value)")
      }
    }

    /// Starts the server. Its default would lose the last commits in a crash.
    public func start() throws {
      let options =
        "-c listen_addresses= -c fsync=off -c synchronous_commit=off -c autovacuum=off -k \(folder.path)"
      try run("pg_ctl", "start", "--wait", "-D", folder.file("data"), "-l", folder.file("log"), "-o", options)
    }

    /// Stops the server, by default as a crash does.
    public func stop(_ mode: String = "immediate") {
      _ = try? run("pg_ctl", "stop", "--mode=\(mode)", "-D", folder.file("data"))
    }

    /// Starts PgBouncer in transaction mode, on port 6432 of the same folder.
    public func startBouncer() throws -> RunningProgram {
      let settings = """
        [databases]
        postgres = \(address)
        [pgbouncer]
        unix_socket_dir = \(folder.path)
        auth_type = any
        pool_mode = transaction
        default_pool_size = 2
        server_round_robin = 1

        """
      return try launch(
        folder.file("usr/sbin/pgbouncer"), ["-q", try folder.write(settings, to: "bouncer.ini", mode: 0o644)])
    }

    /// Starts `psql`, which reads statements from its input.
    public func session() throws -> RunningProgram { try launch(program("psql"), ["-qAtX", address]) }

    /// Runs a statement with parameters, and returns the columns of its row; none without a row.
    @discardableResult
    public func query(_ statement: String, _ parameters: String...) throws -> [String] {
      let values = parameters.map { "'\($0.replacing("'", with: "''"))'" }.joined(separator: ", ")
      let text = parameters.isEmpty ? statement : "PREPARE s AS \(statement) EXECUTE s(\(values));"
      let output = try run("psql", "-qAtX", "-F\t", address, "-c", text)
      return output.isEmpty
        ? [] : output.dropLast().split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
    }

    private func program(_ name: String) -> String {
      folder.file("usr/lib/postgresql/\(Self.version ?? "")/bin/\(name)")
    }

    private func launch(_ path: String, _ arguments: [String]) throws -> RunningProgram {
      let user = getuid() == 0 ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] : []
      return try RunningProgram(
        ["--chdir=/"] + user + [path] + arguments, program: URL(filePath: "/usr/bin/env"))
    }

    @discardableResult
    private func run(_ name: String, _ arguments: String...) throws -> String {
      let (output, error, code) = try launch(program(name), arguments).finish()
      guard code == 0 else { throw Failure(text: error) }
      return output
    }
  }
#endif
