"""Real agents on loopback addresses of their own, and the programs beside them."""

import contextlib
import functools
import os
import random
import subprocess
import sys
import textwrap
from pathlib import Path

from Bed import Agent, Bed, wait

# Far beyond what a step takes on a busy machine.
PATIENCE = 90
until = functools.partial(wait.until, seconds=PATIENCE, step=0.02)


def once_served(condition):
    """Returns a condition that is false while its server does not listen yet."""
    def attempt():
        with contextlib.suppress(OSError):
            return condition()
    return attempt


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


class Member(Agent):
    # The package's name for the socket.
    path = property(lambda self: self.control, lambda self, path: setattr(self, "control", path))

    def start(self, waits=True):
        super().start(join=[other for other in self.bed.agents if other is not self])
        until(lambda: not waits or self.is_ready())
        return self


class PythonBed(Bed):
    def __init__(self):
        super().__init__()
        self.home, self.pipes = self.folder, self.enter_context(contextlib.ExitStack())

    def agent(self, *options, **settings):
        """Starts a further member, and waits until it is ready."""
        name = f"m{len(self.agents) + 1}"
        # On a fixed port, the first agent would wait for former members. A restart keeps the chosen port.
        agent = Member(self, name, "--no-deliveries", *options, address=f"{host()}:0", **settings)
        agent.path = str(self.home / f"{name}.ctl")
        return agent.start()

    def spawn(self, *words, **more):
        return self.pipes.enter_context(super().spawn(*words, **{"text": True, **more}))

    def python(self, text, *words, **more):
        """Starts a program whose standard input and output are pipes."""
        program = "import os, sys, time, grapevine\n" + textwrap.dedent(text)
        return self.spawn(
            sys.executable, "-uc", program, *words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **more)
