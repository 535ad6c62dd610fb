// Keys as platforms hand them to a container or a service.

import Foundation
import TestSupport
import Testing

#if os(Linux)
  /// A way to hand over the file `keys`, as shell commands that run in mounts of their own.
  struct Handover: CustomTestStringConvertible {
    let testDescription: String
    let commands: String
    var file = "/run/secrets/keys"

    /// The ways of platforms. SecretPlace.swift has the sources.
    static let platforms = [
      Handover(
        testDescription: "Podman",
        commands: "chmod 444 keys; touch /run/secrets/keys; mount --bind keys /run/secrets/keys"),
      Handover(
        testDescription: "Docker Compose, with a file",
        commands: """
          chown 1000 keys; chmod 644 keys; touch /run/secrets/keys; mount --bind keys /run/secrets/keys
          mount -o remount,bind,ro /run/secrets/keys
          """),
      Handover(
        testDescription: "Docker Compose, with a variable", commands: "install -m 444 keys /run/secrets/keys"),
      Handover(
        testDescription: "Docker Swarm",
        commands: """
          mount -t tmpfs none /mnt; install -m 444 keys /mnt/keys; touch /run/secrets/keys
          mount --bind /mnt/keys /run/secrets/keys; mount -o remount,bind,ro /run/secrets/keys
          """),
      Handover(
        testDescription: "Kubernetes",
        commands: """
          mount -t tmpfs none /run/secrets; mkdir /run/secrets/..1; install -m 644 keys /run/secrets/..1/keys
          ln -s ..1 /run/secrets/..data; ln -s ..data/keys /run/secrets/keys; mount -o remount,ro /run/secrets
          """),
      Handover(
        testDescription: "systemd",
        commands: """
          mkdir -p /run/credentials/grapevine.service; mount -t tmpfs none /run/credentials/grapevine.service
          install -m 440 keys /run/credentials/grapevine.service/keys
          mount -o remount,ro /run/credentials/grapevine.service
          """, file: "/run/credentials/grapevine.service/keys"),
    ]

    /// Files that others could read outside, or replace.
    static let unsafe = [
      Handover(
        testDescription: "a file that others may write", commands: "install -m 666 keys /run/secrets/keys"),
      Handover(
        testDescription: "a file of another user", commands: "install -m 444 -o 1000 keys /run/secrets/keys"),
      Handover(
        testDescription: "a directory in which others may replace files",
        commands: "chmod 777 /run/secrets; install -m 444 keys /run/secrets/keys"),
      Handover(
        testDescription: "a directory of another user",
        commands: "chown 1000 /run/secrets; install -m 444 keys /run/secrets/keys"),
      Handover(
        testDescription: "a file elsewhere that others may read", commands: "install -m 444 keys /run/keys",
        file: "/run/keys"),
    ]
  }

  @Suite(
    "Keys from platforms", .timeLimit(.minutes(5)),
    .enabled(if: mayUnshare(), "it needs root, and the right to create mount namespaces"))
  struct SecretMountTests {
    /// Runs `--check` as a user, and returns its exit code and errors.
    private func check(_ handover: Handover, user: Int) throws -> (error: String, code: Int32) {
      let directory = try TemporaryDirectory()
      #expect(try RunningProgram(["keygen", directory.file("keys")]).finish().code == 0)
      // The program has a place that every user reaches.
      let script = """
        set -e; cd \(directory.path); mount -t tmpfs none /run; mkdir -p /run/secrets; touch /run/grapevine
        mount --bind \(RunningProgram.grapevine.path) /run/grapevine
        \(handover.commands)
        cd /; exec setpriv --reuid \(user) --regid \(user) --clear-groups \
          /run/grapevine agent --bind 127.0.0.1:0 --control none --keys \(handover.file) --check
        """
      let end = try RunningProgram(["-m", "sh", "-c", script], program: URL(filePath: "/usr/bin/unshare"))
        .finish()
      return (end.error, end.code)
    }

    @Test("an agent reads keys from a platform, as root and as another user", arguments: Handover.platforms)
    func platforms(handover: Handover) throws {
      // systemd gives credentials to the service's user by an access control list, which tmpfs has no tools for here.
      for user in handover.file.contains("credentials") ? [0] : [0, 65_534] {
        let end = try check(handover, user: user)
        #expect(end.code == 0, "user \(user): \(end.error)")
      }
    }

    @Test("the remedy for a mounted file that a group may write is a mode that works, set on the host")
    func remedy() throws {
      func compose(_ mode: String) -> Handover {
        let commands = Handover.platforms[1].commands.replacing("chmod 644", with: "chmod \(mode)")
        return Handover(testDescription: mode, commands: commands)
      }
      let end = try check(compose("664"), user: 65_534)
      #expect(end.code == 64 && end.error.contains("set mode 0644 at its source"), "\(end)")
      #expect(try check(compose("0644"), user: 65_534).code == 0)
    }

    @Test("an agent refuses keys that others can read outside or replace", arguments: Handover.unsafe)
    func unsafe(handover: Handover) throws {
      for user in [0, 65_534] { #expect(try check(handover, user: user).code == 64, "user \(user)") }
    }
  }
#endif
