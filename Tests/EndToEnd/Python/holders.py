"""A process that holds a tuple, in each of the ways to do so."""

import contextlib
import os
import signal
import subprocess
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from agents import PATIENCE, Member, PythonBed, processes, until

KINDS: list[str] = ["python", "command", "check"]
# A write returns only after all earlier tuples are written again.
PROGRAM: str = """
    import logging
    logging.basicConfig(level="DEBUG")
    node = grapevine.connect(sys.argv[1], timeout=None)
    node.put(sys.argv[2], "up", ephemeral=True, timeout=None)
    logging.info("is held")
    input()
    node.put("marker", "", ephemeral=True, timeout=None)
    node.remove("marker", timeout=None)
    logging.info("is written again")
    input()
    """


def is_written_by(agent: Member, *keys: str) -> bool:
    """Whether the agent's present run has written the keys."""
    run: str = agent.request("health")["member"]
    return all(run in agent.ask(f"tuple-get {key}")[0].get("version", "") for key in keys)


class Holder:
    def __init__(self, bed: PythonBed, agent: Member, kind: str, key: str) -> None:
        """Waits until it holds the tuple."""
        self.kind, self.key, self.marker = kind, key, uuid.uuid4().hex
        self.log: Path = bed.home / self.marker
        before: str | None = agent.ask(f"tuple-get {key}")[0].get("version")
        with self.log.open("a") as log:
            settings: dict[str, Any] = {"stderr": log, "env": {**os.environ, "HOLDER": self.marker}}
            if kind == "python":
                self.process: subprocess.Popen[str] = bed.python(PROGRAM, agent.path, key, **settings)
            else:
                form: list[str] = ["--check", "true", "--timeout", "90s"] if kind == "check" else [
                    "--", "sh", "-c", "echo is held >&2; exec sleep 600"]
                self.process = bed.spawn(
                    bed.program, "tuples", "hold", "--agent", agent.path, key, "up", *form, **settings)
        until(lambda: agent.ask(f"tuple-get {key}")[0].get("version") != before, f"{key} is written")
        until(lambda: kind == "check" or "is held" in self.log.read_text(), f"{key} is confirmed")

    def has_ended(self, reason: str) -> bool:
        is_reported: bool = reason in self.log.read_text().replace(self.key, "")
        return is_reported and self.process.poll() == (0 if self.kind == "check" else None)

    def await_return(self) -> None:
        if self.process.stdin:
            print(file=self.process.stdin, flush=True)
        until(lambda: "is written again" in self.log.read_text(), f"{self.key} is written again")

    def end(self) -> None:
        self.process.terminate()
        self.process.wait(PATIENCE)
        until(lambda: not processes(self.marker))

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """Stops all its processes: beside a command, a second one holds the tuple."""
        self._signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self._signal(signal.SIGCONT)

    def _signal(self, number: int) -> None:
        for process in processes(self.marker):
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, number)
