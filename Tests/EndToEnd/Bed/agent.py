"""`grapevine agent` of any release: its process, its output and its control socket."""

import contextlib
import json
import os
import signal
import socket
import subprocess
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Self

from .host import Host
from .system import Failure, Word, run
from .wait import TIMEOUT, until

if TYPE_CHECKING:
    from .bed import Bed

Record = dict[str, Any]


class Agent:
    """An agent over all its runs. It works in `home`, and prints to the file `log`, so no reader slows it.

    Without a host it is on loopback, and keeps its first port. `wrapper` is a command that executes it.
    Program, options, wrapper and the arguments for `Popen` may change between runs."""

    process: subprocess.Popen[Any]

    def __init__(
        self, bed: "Bed", name: str, *options: Word, program: Word | None = None, host: Host | None = None,
        address: str | None = None, wrapper: Sequence[Word] = (), **popen: Any
    ) -> None:
        self.bed, self.name, self.host, self.wrapper, self.popen = bed, name, host, wrapper, popen
        self.program, self.options = os.path.abspath(program or bed.program), list(options)
        # An empty address leaves the choice to the agent's settings.
        self.address = address if address is not None else f"{host.ip}:7946" if host else "127.0.0.1:0"
        self.home, self.log = bed.folder / name, bed.folder / f"{name}.log"
        self.control = str(self.home / "control")
        self.home.mkdir(0o755, exist_ok=True)
        self.log.touch()
        self._run_offset = self._read_offset = 0
        bed.agents.append(self)

    # The process.

    def start(self, *options: Word, join: Sequence["Agent"] = (), waits: bool = True) -> Self:
        """Begins a run with further options, and waits until the agent answers. It may still be joining."""
        with self.log.open("ab") as log:
            self._run_offset = log.tell()
            self.process = self.bed.spawn(
                *self.wrapper, self.program, "agent", "--json", "--name", self.name,
                "--control", self.control, *["--bind", self.address] * bool(self.address), *self.options,
                *options, *(word for contact in join for word in ("--join", contact.address)),
                host=self.host, **{"cwd": self.home, "stdout": log, "stderr": log, **self.popen})
        if waits:
            until(lambda: self.poll("members"), f"{self.name} answers", step=0.01)
            if self.address.endswith(":0"):
                self.address = self.await_event("listening")["address"]
        return self

    def stop(self, number: int = signal.SIGTERM) -> int:
        """Sends a signal, and returns the exit code."""
        self.process.send_signal(number)
        return self.process.wait(TIMEOUT)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        try:
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def _require_running(self) -> None:
        if self.process.poll() is not None:
            raise Failure(f"{self.name} exited with {self.process.returncode}: {self.output()[-300:]}")

    # The output.

    def output(self) -> str:
        """Returns what the latest run has printed."""
        return b"".join(self._lines(self._run_offset)).decode(errors="replace")

    def events(self, kind: str) -> list[Record]:
        """Returns the latest run's events of a kind."""
        mark = f'"event":"{kind}"'.encode()
        return [json.loads(line) for line in self._lines(self._run_offset) if mark in line]

    def await_event(self, kind: str) -> Record:
        def found() -> list[Record]:
            self._require_running()
            return self.events(kind)
        return until(found, f"{self.name} prints `{kind}`")[0]

    def new_events(self) -> Iterator[Record]:
        """Yields what any run has printed since the last call. A line that is no JSON is the event `text`."""
        for line in self._lines(self._read_offset):
            self._read_offset += len(line)
            try:
                yield json.loads(line)
            except ValueError:
                yield {"event": "text", "text": line.decode(errors="replace").strip()}

    def _lines(self, offset: int) -> Iterator[bytes]:
        with self.log.open("rb") as log:
            log.seek(offset)
            while (line := log.readline()).endswith(b"\n"):
                yield line

    # The control socket: see Docs/control-socket.md.

    def ask(self, line: str, value: bytes = b"") -> list[Record]:
        """Returns the whole lines of the answer. Raises OSError when the agent is not there."""
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(TIMEOUT)
            control.connect(self.control)
            control.sendall(line.encode() + b"\n" + value)
            answer = b"".join(iter(lambda: control.recv(1 << 16), b""))
        return [json.loads(each.decode()) for each in answer.split(b"\n")[:-1]]

    def request(self, line: str, value: bytes = b"") -> Record:
        """Returns the last line of the answer, and fails unless that is a success."""
        self._require_running()
        last = (self.ask(line, value) or [{}])[-1]
        if "end" not in last:
            raise Failure(f"`{line}` failed at {self.name}: {last.get('error', 'no answer')}")
        return last

    def poll(self, line: str) -> Record:
        """Returns the last line of the answer, or an empty one while the agent starts. Fails if it exits."""
        self._require_running()
        with contextlib.suppress(OSError, IndexError):
            return self.ask(line)[-1]
        return {}

    def is_ready(self) -> bool:
        return bool(self.poll("health").get("ready"))

    def alive(self) -> int:
        return int(self.request("info")["counts"]["alive"])

    def tuples(self, prefix: str = "") -> dict[str, str]:
        return {line["key"]: line["value"] for line in self.ask(f"tuple-list {prefix}") if "key" in line}

    def run(self, *words: Word, **settings: Any) -> str:
        """Runs a command of the agent's own program at this agent, and returns its output."""
        return run(self.program, *words, "--agent", self.control, **settings)
