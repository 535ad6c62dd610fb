"""Machines on one switch. Each has its own namespaces of network, mounts, processes and host name."""

import contextlib
import functools
import os
import subprocess

from Bed import Bed, Switch, holds, wait

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# Process 1 of a machine. When it ends, so do all others (pid_namespaces(7)). Its input ends with the test.
# The processes of all machines stay visible in the shared directory, so that one can enter another.
INIT = 'mkdir -p "$0/proc"; mount --rbind /proc "$0/proc"; mount -t proc proc /proc; echo ready; read -r _'

# Most conditions start processes.
until = functools.partial(wait.until, seconds=60, step=0.3)


def never(condition, what, seconds):
    assert not holds(condition, seconds, step=0.5), what


class Space:
    """Namespaces that last until `end`."""

    def __init__(self, host, directory):
        unshare = "unshare --mount --uts --pid --fork --kill-child".split()
        with host.entered():
            self.holder = subprocess.Popen(
                [*unshare, "bash", "-ec", INIT, directory], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout.readline() == b"ready\n", "unshare has failed"
        self.pid = self.holder.pid
        processes = f"--pid=/proc/{self.pid}/ns/pid_for_children"
        self.enter = ["nsenter", f"--target={self.pid}", "--net", "--mount", "--uts", processes]

    def command(self, script):
        shell = ["bash", "-eo", "pipefail", "-c", script]
        return [*self.enter, "env", "-i", f"PATH={PATH}", "HOME=/root", *shell]

    def start(self, script):
        return subprocess.Popen(
            self.command(script),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
        )

    def attempt(self, script, seconds=120):
        """Runs a script, and returns its exit code and output."""
        return finish(self.start(script), seconds)

    def run(self, script, seconds=120):
        code, output = self.attempt(script, seconds)
        assert code == 0, f"exit code {code} of\n{script}\n{output}"
        return output

    def succeeds(self, script):
        return self.attempt(script)[0] == 0

    def end(self):
        self.holder.stdin.close()
        self.holder.wait()


def finish(process, seconds=120):
    output, _ = process.communicate(timeout=seconds)
    return process.returncode, output


class Network(Bed):
    """The switch, the names, and a directory that all machines see. It ends them all."""

    def __init__(self, families="4"):
        super().__init__()
        self.families, self.directory, self.switch = families, self.folder, Switch(self)
        # Runs when all machines have ended.
        self.cleanup = self.enter_context(contextlib.ExitStack())
        self.directory.chmod(0o755)
        self.hosts = self.directory / "hosts"
        self.name({})

    def addresses(self, number):
        return [
            address
            for family, address in (("4", f"10.0.0.{number}"), ("6", f"fd00::{number}"))
            if family in self.families
        ]

    def name(self, names):
        """Sets all names, each to the numbers of some machines. The file stays, since it is mounted."""
        lines = [
            f"{address} {name}\n"
            for name, numbers in names.items()
            for number in numbers
            for address in self.addresses(number)
        ]
        descriptor = os.open(self.hosts, os.O_WRONLY | os.O_CREAT, 0o644)
        os.ftruncate(descriptor, os.write(descriptor, "".join(["127.0.0.1 localhost\n", *lines]).encode()))
        os.close(descriptor)

    def connect(self, number):
        """Returns a new machine with the addresses of a number."""
        space = Space(self.switch.add_host(*self.addresses(number)), self.directory)
        self.callback(space.end)
        return space
