"""An agent that a program has started. It leaves with the last process of that program."""

import atexit
import contextlib
import fcntl
import logging
import os
import re
import select
import shutil
import subprocess
import sysconfig
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from pathlib import Path

from ._link import PAUSE, log
from ._protocol import Answer, Error
from ._runner import Runner
from ._search import is_living

# Seconds between two starts. Chosen here: an agent that cannot start costs little.
_START_INTERVAL: float = 1
# Seconds that an exiting program waits for its agent's handover. Chosen here: five times the agent's timeout.
_EXIT_TIMEOUT: float = 10
_LOG_LINE: re.Pattern[str] = re.compile(r"\d[^a-z]* (error|warning|info|debug) (.*)")


def _arguments(options: Mapping[str, object]) -> Iterator[str]:
    """Turns `join=[A, B]`, `tag={KEY: VALUE}` and `compress=True` into the agent's options of these names."""
    for name, given in options.items():
        if isinstance(given, Mapping):
            given = [f"{key}={value}" for key, value in given.items()]
        for value in given if isinstance(given, (list, tuple, set)) else [given]:
            if value is not None and value is not False:
                yield "--" + name.replace("_", "-") + ("" if value is True else f"={value}")


class AgentProcess:
    def __init__(self, program: str | os.PathLike[str] | None, options: Mapping[str, object]) -> None:
        found: str | None = os.fspath(program) if program else (
            shutil.which("grapevine", path=sysconfig.get_path("scripts")) or shutil.which("grapevine"))
        if not found:
            raise Error("the command grapevine is missing: install the wheel or the agent, or use connect")
        own: str = f"{tempfile.gettempdir()}/grapevine-{os.urandom(6).hex()}.sock"
        self.path: str = os.path.abspath(str(options.get("control") or own))
        if is_living(self.path):
            raise Error(f"another agent listens at {self.path}: use connect, or choose another control")
        self._command: list[str] = [
            found, "agent", "--exit-at-end", "--no-deliveries", "--no-member-events",
            *_arguments({"log_level": "warning", **options, "control": self.path})]
        self._has_any_port: bool = "config" not in options and str(options.get("bind", ":0")).endswith(":0")
        self._takes_contacts: bool = not options.get("wait_for_contacts")
        # The options with which the next start returns to the cluster.
        self._return: list[str] = []
        # A restart must find the same files, even if the program has changed its directory.
        self._directory: str = os.getcwd()
        # The agent's input ends when this process and all of its forks have closed their lifeline.
        self._input, self._lifeline = (open(end, mode, 0) for end, mode in zip(os.pipe(), ("rb", "wb")))
        # The process that locks this file restarts the agent, unless the file has a byte. Forks do not
        # inherit the lock (fcntl(2)), so one of them takes over when a daemon's parent exits.
        self._turn = tempfile.TemporaryFile(buffering=0)
        fcntl.lockf(self._turn, fcntl.LOCK_EX)
        self._starter: int = os.getpid()
        self._lock = threading.Lock()
        self._child: subprocess.Popen[bytes] | None = None
        self._started_at: float = 0
        self._unfinished: bytes = b""
        self._complaint: str = ""
        self._start()
        atexit.register(self._release)

    @property
    def is_own(self) -> bool:
        """Whether this process reads the agent's log."""
        return self._child is not None

    def remember(self, info: Answer) -> None:
        """Notes the agent's port and neighbours. Without them, a restarted founder stays alone."""
        contacts: list[str] = [f"--join={line['address']}" for line in info if "neighbour" in line]
        self._return = [f"--bind={info[-1]['bound']}"] * self._has_any_port + contacts * self._takes_contacts

    def check_start(self) -> None:
        """Raises the reason why the agent has ended."""
        if self._child and self._has_ended():
            raise Error(self._complaint or f"the agent has ended with the code {self._child.returncode}")

    def tend(self) -> None:
        """Logs the agent's lines, and restarts it if it has ended."""
        if not self._lock.acquire(blocking=False):
            return
        try:
            if self._lifeline.closed or (not self._has_ended() if self._child else is_living(self.path)):
                return
            fcntl.lockf(self._turn, fcntl.LOCK_EX | fcntl.LOCK_NB)
            is_due: bool = time.monotonic() >= self._started_at + _START_INTERVAL
            if is_due and not os.fstat(self._turn.fileno()).st_size:
                log.warning("the agent has ended, and is started again")
                self._start()
        except OSError:
            pass  # Another process has the turn.
        except Error as error:
            log.error("%s", error)
        finally:
            self._lock.release()

    def did_fork(self) -> None:
        self._lock = threading.Lock()
        if self._child and self._child.stderr:
            self._child.stderr.close()
            # Popen would warn of a child that is not this process's.
            self._child.returncode = 0
        self._child = None

    async def stop(self, runner: Runner, deadline: float) -> None:
        """Ends the agent if this process has called `start`, even while forks use it."""
        atexit.unregister(self._release)
        self._lifeline.close()
        try:
            if (child := self._child) and self._starter == os.getpid():
                self._turn.write(b"x")
                child.terminate()
                while not self._has_ended() and time.monotonic() < deadline:
                    await runner.wait(time.monotonic() + PAUSE)
                if child.poll() is None:
                    log.warning("the agent has not left in time, and is killed: messages may be lost")
                    child.kill()
                    child.wait()
                    self._has_ended()
                if not is_living(self.path) and Path(self.path).is_socket():
                    os.unlink(self.path)
        finally:
            self._input.close()
            self._turn.close()

    def _start(self) -> None:
        # If the port is taken or the neighbours are gone, the following start has only the user's options.
        command, self._return, self._started_at = self._command + self._return, [], time.monotonic()
        try:
            # In a session of its own, the agent does not get the terminal's Ctrl-C.
            child: subprocess.Popen[bytes] = subprocess.Popen(
                command, bufsize=0, stdin=self._input, stdout=subprocess.DEVNULL,
                stderr=subprocess.PIPE, cwd=self._directory, start_new_session=True)
        except OSError as error:
            raise Error(f"the agent cannot be started: {error}") from None
        assert child.stderr
        os.set_blocking(child.stderr.fileno(), False)
        self._child = child

    def _has_ended(self) -> bool:
        """Also passes the agent's log on."""
        assert self._child and self._child.stderr
        has_ended: bool = self._child.poll() is not None
        # Another thread may have closed the pipe.
        with contextlib.suppress(ValueError):
            *lines, self._unfinished = (self._unfinished + (self._child.stderr.read() or b"")).split(b"\n")
            for line in [line.decode(errors="replace") for line in lines if line]:
                found: re.Match[str] | None = _LOG_LINE.fullmatch(line)
                # A usage error has no level, and advice follows it.
                self._complaint = found[2] if found else self._complaint or line
                log.log(logging.getLevelName(found[1].upper() if found else "ERROR"), "%s",
                        found[2] if found else line)
        if has_ended:
            self._child.stderr.close()
        return has_ended

    def _release(self) -> None:
        """Waits at exit until the agent has handed its messages over, unless forks still use it."""
        self._lifeline.close()
        poller = select.poll()
        poller.register(self._input, select.POLLIN)
        end: float = time.monotonic() + _EXIT_TIMEOUT
        while self._child and poller.poll(0) and not self._has_ended() and time.monotonic() < end:
            time.sleep(PAUSE)
