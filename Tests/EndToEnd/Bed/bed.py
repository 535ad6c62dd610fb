"""The owner of a test's folder, processes and hosts."""

import contextlib
import os
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Literal

from .agent import Agent
from .host import Host
from .system import Word
from .wait import TIMEOUT, until


class Bed(contextlib.ExitStack):
    """Ends all that it has when the `with` ends. An exception gets the ends of the folder's `*.log`."""

    def __init__(self, program: Word = "grapevine", below: Word = "/tmp") -> None:
        super().__init__()
        self.program = os.path.abspath(program)
        self.agents: list[Agent] = []
        self._running: list[subprocess.Popen[Any]] = []
        # TMPDIR may be too long for the path of a socket. Commands of a killed agent may still write files.
        self.folder = Path(self.enter_context(
            tempfile.TemporaryDirectory(prefix="grapevine-", dir=below, ignore_cleanup_errors=True)))

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> Literal[False]:
        try:
            if error:
                error.add_note("\n".join(self.log_ends()))
        finally:
            super().__exit__(None, None, None)
        return False

    def spawn(self, *words: Word, host: Host | None = None, **popen: Any) -> subprocess.Popen[Any]:
        """Starts a program, by default in the folder and without input. It is killed at the end."""
        popen = {"stdin": subprocess.DEVNULL, "cwd": self.folder, **popen}
        with host.entered() if host else contextlib.nullcontext():
            process = subprocess.Popen(words, **popen)
        self._running.append(process)
        self.callback(self.kill_all)
        return process

    def kill_all(self) -> None:
        """Kills all programs at once, so that none reacts to the end of another."""
        ending, self._running = self._running, []
        for process in ending:
            process.kill()
        for process in ending:
            process.wait(TIMEOUT)

    def agent(self, name: str, *options: Word, **settings: Any) -> Agent:
        """Adds an agent, and does not start it."""
        return Agent(self, name, *options, **settings)

    def await_members(self, *agents: Agent, seconds: float = TIMEOUT) -> None:
        """Waits until each of the agents, by default all, lists as many living members."""
        group = agents or self.agents
        until(lambda: all(one.alive() == len(group) for one in group), "the agents find each other", seconds)

    def log_ends(self) -> list[str]:
        return [f"--- {log.name}\n{log.read_bytes()[-3000:].decode(errors='replace')}"
                for log in sorted(self.folder.glob("*.log"))]
