// The values of `--on` that an agent refuses, alone or with other options.

import Foundation
import TestSupport
import Testing

@Suite("Handlers: refused options", .timeLimit(.minutes(5)))
struct HandlerOptionTests {
  private func check(_ options: [String]) throws -> (output: String, error: String, code: Int32) {
    try RunningProgram(["agent", "--check", "--bind", "127.0.0.1:0"] + options).finish()
  }

  @Test(arguments: [
    "message:deploy,message:restart", "message:deploy, joined", "tuple:a/,tuple:b/", "failed,left",
  ])
  func `a list of events is refused`(events: String) throws {
    let end = try check(["--on", "\(events)=true"])
    #expect(end.code == 64 && end.error.contains("repeat --on EVENT=COMMAND for each event"), "\(end)")
  }

  @Test(arguments: ["message:a,b", "tuple:x,y/"])
  func `a topic or a prefix may contain a comma`(event: String) throws {
    #expect(try check(["--on", "\(event)=true"]).code == 0)
  }

  @Test(arguments: [["--on", "message=true"], ["--on", "message:deploy=true"], ["--answer", "true"]])
  func `an agent with commands needs a password for a Redis port`(command: [String]) throws {
    let directory = try TemporaryDirectory()
    let end = try check(command + ["--redis"])
    #expect(
      end.code == 64 && end.error.contains("add --redis-password FILE, or use --redis unix:PATH"), "\(end)")
    let password = try directory.write("0123456789abcdef\n", to: "password")
    chmod(password, 0o600)
    #expect(try check(command + ["--redis", "--redis-password", password]).code == 0)
    #expect(try check(command + ["--redis", "unix:" + directory.file("redis")]).code == 0)
  }

  @Test func `commands that Redis clients cannot trigger need no password`() throws {
    #expect(try check(["--on", "joined=true", "--on", "tuple:a/=true", "--redis"]).code == 0)
  }
}
