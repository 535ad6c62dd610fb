"""The files through which processes share a started agent.

NAME.input is a FIFO, and the agent's standard input. Each process keeps it open for writing, so the input
ends with the last of them, however that one exits. The kernel thus knows whether there are users (writers)
and an agent (the reader). NAME.json records how the agent was started. With a fixed port, NAME.conf holds
the plan, and a lock on NAME.lock lets one process at a time apply it.
"""

import contextlib
import errno
import fcntl
import hashlib
import io
import json
import os
import stat
import tempfile
import weakref
from collections.abc import Callable
from io import FileIO
from pathlib import Path
from typing import Any

from ._connection import no_forks
from ._plan import Plan
from ._protocol import Error
from ._runner import Result


def namespace(kind: str) -> int:
    """Identifies a namespace of this process (namespaces(7)). Containers may share a folder."""
    try:
        return os.stat(f"/proc/self/ns/{kind}").st_ino
    except OSError:
        return 0


def _private_folder() -> Path:
    user, runtime = os.geteuid(), os.environ.get("XDG_RUNTIME_DIR", "")
    folders: list[Path] = [Path(base, f"grapevine-{user}") for base in ("/tmp", tempfile.gettempdir())]
    if runtime.startswith("/"):
        # A login's folder is the second choice: cron lacks it, and it ends at the logout (pam_systemd(8)).
        folders.insert(Path(runtime) == Path(f"/run/user/{user}"), Path(runtime, "grapevine"))
    for folder in folders:
        with contextlib.suppress(OSError):
            folder.mkdir(0o700, exist_ok=True)
            if _is_private(folder):
                return folder
    raise Error(f"{folders[0]} is not a private directory of this user: set XDG_RUNTIME_DIR to one")


def _is_private(folder: Path) -> bool:
    status: os.stat_result = folder.lstat()
    return stat.S_ISDIR(status.st_mode) and status.st_uid == os.geteuid() and not status.st_mode & 0o022


def _open(path: Path, mode: str, flags: int) -> FileIO:
    return FileIO(path, mode, opener=lambda name, _: os.open(name, flags | os.O_NONBLOCK, 0o600))


class Seat:
    """A probe of the FIFO looks like a user or an agent, so probes and changes belong into `in_turn`."""

    def __init__(self, name: Path) -> None:
        self.input: Path = name.with_suffix(".input")
        self.socket: Path = name.with_suffix(".sock")
        self.settings: Path = name.with_suffix(".conf")
        self._record: Path = name.with_suffix(".json")
        self._lock: Path = name.with_suffix(".lock")

    @staticmethod
    def at(host: str, port: int) -> "Seat":
        """Returns the seat of an address. Port 0 gets a new one, which searches for agents omit."""
        digest: str = hashlib.sha256(f"{host} {namespace('net')}".encode()).hexdigest()[:8]
        return Seat(_private_folder() / (f"start-{port}-{digest}" if port else f"own-{os.urandom(6).hex()}"))

    def in_turn(self, step: Callable[[], Result]) -> Result:
        """Runs a step that does not wait, under the folder's lock. Raises BlockingIOError if that is held."""
        folder: Path = self.input.parent
        folder.mkdir(0o700, exist_ok=True)
        if not _is_private(folder):
            raise PermissionError(f"{folder} is not a private directory of this user")
        with no_forks(), _open(folder / "start.lock", "w", os.O_WRONLY | os.O_CREAT) as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return step()

    def neighbours(self, prefix: str = "") -> "list[Seat]":
        return [Seat(path) for path in self.input.parent.glob(f"{prefix}*.input") if path.is_fifo()]

    def has_users(self) -> bool:
        """Without a writer, a read returns the end of the file (pipe(7))."""
        try:
            with _open(self.input, "r", os.O_RDONLY) as reader:
                return reader.read(1) != b""
        except FileNotFoundError:
            return False

    def has_agent(self) -> bool:
        """Without a reader, opening for writing fails with ENXIO (fifo(7))."""
        try:
            _open(self.input, "w", os.O_WRONLY).close()
        except OSError as error:
            if error.errno in (errno.ENXIO, errno.ENOENT):
                return False
            raise
        return True

    def lifeline(self) -> FileIO:
        """Makes this process and its later forks users, until they close the result."""
        with contextlib.suppress(FileExistsError):
            os.mkfifo(self.input, 0o600)
        with _open(self.input, "r", os.O_RDONLY):
            return _open(self.input, "w", os.O_WRONLY)

    def public_socket(self) -> str:
        """Returns a path that other users can reach. The seat's socket is a link to it."""
        if not self.socket.is_symlink():
            self.socket.unlink(missing_ok=True)
            self.socket.symlink_to(f"{tempfile.gettempdir()}/grapevine-{os.urandom(6).hex()}.sock")
        return os.readlink(self.socket)

    def read(self) -> dict[str, Any]:
        try:
            return dict(json.loads(self._record.read_bytes()))
        except (FileNotFoundError, json.JSONDecodeError):
            return {}

    def write(self, record: dict[str, Any]) -> None:
        with _open(self._record, "w", os.O_WRONLY | os.O_CREAT | os.O_TRUNC) as file:
            file.write(json.dumps(record).encode())

    def plan(self) -> Plan | None:
        try:
            return Plan.parse(self.settings.read_text("utf-8"))
        except FileNotFoundError:
            return None

    def write_plan(self, plan: Plan) -> None:
        """Replaces the file in one step, because the agent reads it without a lock."""
        draft: Path = self.settings.with_suffix(".new")
        with io.BufferedWriter(_open(draft, "w", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)) as file:
            file.write(plan.text().encode())
        draft.replace(self.settings)

    def claim(self) -> "Claim":
        return Claim(self, self._lock)

    def touch(self) -> None:
        """Protects the files from cleaners, which go by age (tmpfiles.d(5))."""
        with contextlib.suppress(OSError):
            os.utime(self.input)
            os.utime(self._record)
            os.utime(self.settings)

    def remove_if_unused(self) -> None:
        if not self.has_users() and not self.has_agent():
            for path in self.socket, self._record, self.settings, self._lock, self.input:
                path.unlink(missing_ok=True)


class Claim:
    """The right to change a seat's agent. It ends with the process, and no fork inherits it."""

    def __init__(self, seat: Seat, lock: Path) -> None:
        self.is_held: bool = False
        self._seat: Seat = seat
        self._reader: FileIO | None = None
        with no_forks():
            self._lock: FileIO = _open(lock, "w", os.O_WRONLY | os.O_CREAT)
            _claims.add(self)

    def acquire(self) -> bool:
        with contextlib.suppress(BlockingIOError):
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self.is_held = True
        return self.is_held

    def delay_restarts(self) -> bool:
        """Opens the FIFO as an agent does, so that other processes start none. In turn."""
        self._reader = _open(self._seat.input, "r", os.O_RDONLY)
        return True

    def sees_agent(self) -> bool:
        """Whether a real agent reads the FIFO, after `delay_restarts`. In turn."""
        if self._reader:
            self._reader.close()
        try:
            return self._seat.has_agent()
        finally:
            self.delay_restarts()

    def close(self) -> None:
        if self._reader:
            self._reader.close()
        self._lock.close()


_claims: "weakref.WeakSet[Claim]" = weakref.WeakSet()


def _close_inherited() -> None:
    for claim in list(_claims):
        claim.close()


os.register_at_fork(after_in_child=_close_inherited)
