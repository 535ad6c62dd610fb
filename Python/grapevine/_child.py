"""One run of an agent that this process has spawned, and its log.

It uses `posix`, since gevent replaces `subprocess` and parts of `os`. Its versions work only on the main
thread, and miss the end of a child that a server such as gunicorn has reaped.
"""

import contextlib
import functools
import logging
import math
import os
import posix
import re
import signal
from io import FileIO
from pathlib import Path

from . import _environment, _options
from ._link import log
from ._protocol import Unavailable
from ._runner import Runner, deadline_after, wait_until

_LOG_LINE: re.Pattern[str] = re.compile(r"\d[^a-z]* (error|warning|info|debug) (.*)")
# Seconds for a command such as `grapevine --version`. Chosen here: a check may wait for a name server.
_RUN_TIMEOUT: float = 30

# An agent may outlive the node that has spawned it. The next start reaps it.
_unreaped: "set[Child]" = set()
os.register_at_fork(after_in_child=_unreaped.clear)


def _inheritable() -> list[int]:
    """Returns descriptors such as a web server's listener, which the agent must not keep open."""
    found: list[int] = []
    for descriptor in map(int, os.listdir("/dev/fd")) if os.path.isdir("/dev/fd") else range(1024):
        with contextlib.suppress(OSError):
            if descriptor > 2 and os.get_inheritable(descriptor):
                found.append(descriptor)
    return found


def _spawn(command: list[str], environment: dict[str, str], actions: list[tuple[object, ...]]) -> int:
    """Starts a process that does not get the terminal's Ctrl-C."""
    spawn = functools.partial(
        posix.posix_spawnp, command[0], command, environment, file_actions=actions, setsigmask=(),
        setsigdef=(signal.SIGPIPE, signal.SIGXFSZ))
    try:
        return spawn(setsid=True)
    except NotImplementedError:
        # This Python was built without POSIX_SPAWN_SETSID (os.posix_spawn).
        return spawn(setpgroup=0)


class Child:
    def __init__(self, command: list[str], directory: str, source: Path | None, is_insecure: bool) -> None:
        """Starts an agent that reads `source`. Without that, it starts a command whose output is wanted."""
        for child in _unreaped.copy():
            child.has_ended()
        options: str = " ".join([*command, _options.config_text(command, directory)])
        # Unlike an option, the variable lets a deploy add `insecure` while other processes share the agent.
        environment: dict[str, str] = _environment.for_agent(options) | (
            {"GRAPEVINE_INSECURE": "1"} if is_insecure else {})
        if not os.path.samefile(directory, "."):
            command = ["/bin/sh", "-c", 'cd "$0" && exec "$@"', directory, *command]
        reader, writer = os.pipe()
        os.set_blocking(reader, False)
        self._log: FileIO = FileIO(reader)
        self._unfinished: bytes = b""
        self._complaint: str = ""
        self._code: int | None = None
        try:
            self.pid: int = _spawn(command, environment, [
                (os.POSIX_SPAWN_DUP2, writer, 2),
                (os.POSIX_SPAWN_OPEN, 0, source or os.devnull, os.O_RDONLY, 0),
                (os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0) if source
                else (os.POSIX_SPAWN_DUP2, 2, 1),
                *[(os.POSIX_SPAWN_CLOSE, descriptor) for descriptor in _inheritable()]])
        except BaseException:
            self.close()
            raise
        finally:
            posix.close(writer)
        _unreaped.add(self)

    @property
    def complaint(self) -> str:
        """Why it has ended."""
        return self._complaint or f"the agent exited with code {self._code}"

    def has_ended(self) -> bool:
        if self in _unreaped:
            with contextlib.suppress(ChildProcessError):
                pid, status = posix.waitpid(self.pid, os.WNOHANG)
                if not pid:
                    return False
                self._code = os.waitstatus_to_exitcode(status)
            _unreaped.discard(self)
        return True

    def kill(self) -> None:
        if not self.has_ended():
            os.kill(self.pid, signal.SIGKILL)

    def output(self) -> str:
        return (self._log.read(1 << 16) or b"").decode(errors="replace").strip()

    def forward_log(self) -> None:
        # Another thread may have closed the pipe.
        with contextlib.suppress(ValueError, OSError):
            *lines, self._unfinished = (self._unfinished + (self._log.read(1 << 16) or b"")).split(b"\n")
            for line in [line.decode(errors="replace") for line in lines if line]:
                found: re.Match[str] | None = _LOG_LINE.fullmatch(line)
                # A usage error has no level, and advice follows it.
                self._complaint = found[2] if found else self._complaint or line
                log.log(logging.getLevelName(found[1].upper() if found else "ERROR"), "%s",
                        found[2] if found else line)

    def close(self) -> None:
        """Stops reading the log. The agent continues."""
        self._log.close()


async def run(
    command: list[str], directory: str, runner: Runner, deadline: float = math.inf, is_insecure: bool = False
) -> str:
    """Returns the output and errors of a short command. A server that reaps children hides the exit code."""
    with contextlib.closing(Child(command, directory, None, is_insecure)) as child:
        try:
            deadline = min(deadline, deadline_after(_RUN_TIMEOUT))
            if not await wait_until(child.has_ended, runner, deadline, 0.003):
                raise Unavailable(f"'{' '.join(command[:3])}' has not finished in time")
            return child.output()
        finally:
            child.kill()
