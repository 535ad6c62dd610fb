"""Real agents on loopback addresses of their own, and the programs beside them."""

import contextlib
import json
import os
import random
import signal
import socket
import subprocess
import sys
import textwrap
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Far beyond what a step takes on a busy machine.
PATIENCE = 90


def until(condition):
    """Waits for a true result, and returns it."""
    end = time.monotonic() + PATIENCE
    while True:
        with contextlib.suppress(OSError):
            if result := condition():
                return result
        assert time.monotonic() < end, "the condition has not come true"
        time.sleep(0.02)


def host():
    return "127.%d.%d.%d" % tuple(random.randrange(1, 255) for _ in range(3))


def processes(marker):
    """Returns the ids of the other processes whose environment has a text."""
    found = []
    for entry in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if marker.encode() in (entry / "environ").read_bytes() and int(entry.name) != os.getpid():
                found.append(int(entry.name))
    return found


class Agent:
    def __init__(self, bed, name, options, program, user):
        self.bed, self.name, self.user = bed, name, user
        self.address, self.path = f"{host()}:7946", str(bed.home / f"{name}.ctl")
        self.command = [program, "agent", "--name", name, "--bind", self.address, "--no-deliveries", *options]

    def start(self, waits=True):
        contacts = [f"--join={other.address}" for other in self.bed.agents if other is not self]
        self.process = self.bed.spawn(*self.command, "--control", self.path, *contacts, **self.user)
        until(lambda: self.ask("health")[0]["ready"] or not waits)

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        self.process.wait(PATIENCE)

    def ask(self, line, value=b""):
        with socket.socket(socket.AF_UNIX) as control:
            control.connect(self.path)
            control.sendall(line.encode() + b"\n" + value)
            with control.makefile("rb") as answer:
                return [json.loads(line) for line in answer] or [{"ready": False}]

    def tuples(self):
        return {line["key"]: line["value"] for line in self.ask("tuple-list") if "key" in line}

    @contextlib.contextmanager
    def paused(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)


class Bed:
    def __init__(self, home, program):
        self.home, self.program, self.agents, self.started = home, program, [], []

    def agent(self, *options, program=None, **user):
        agent = Agent(self, f"m{len(self.agents) + 1}", options, program or self.program, user)
        agent.start()
        self.agents.append(agent)
        return agent

    def spawn(self, *words, **more):
        self.started.append(subprocess.Popen(
            words, **{"stdin": subprocess.DEVNULL, "cwd": self.home, "text": True, **more}))
        return self.started[-1]

    def python(self, text, *words, **more):
        """Starts a program whose standard input and output are pipes."""
        program = "import os, sys, time, grapevine\n" + textwrap.dedent(text)
        return self.spawn(
            sys.executable, "-uc", program, *words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **more)

    def end(self):
        for process in self.started:
            with process:
                process.kill()
