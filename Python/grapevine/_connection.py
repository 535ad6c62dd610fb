"""One connection to an agent."""

import contextlib
import math
import os
import socket
import threading
import weakref

from . import _search
from ._protocol import Answer, Decoder, Line
from ._runner import Runner

# `recv` allocates this much. From 128 KiB on, glibc would map pages for each call (mallopt(3)).
_READ_BYTES: int = 64 << 10
_NO_SIGNAL: int = getattr(socket, "MSG_NOSIGNAL", 0)

# A fork must close its copies, or the parent's tuples would outlive the parent.
_sockets: "weakref.WeakSet[socket.socket]" = weakref.WeakSet()
_forking = threading.RLock()


def _close_inherited() -> None:
    global _forking
    _forking = threading.RLock()
    for inherited in list(_sockets):
        inherited.close()


os.register_at_fork(
    before=lambda: _forking.acquire(), after_in_parent=lambda: _forking.release(),
    after_in_child=_close_inherited)


class NotSent(ConnectionError):
    """The agent had closed the connection before the request."""


class Silent(ConnectionError):
    """The deadline has passed. It is no TimeoutError, which a program's signal handler may raise."""


class Connection:
    """Raises OSError when it breaks. A timeout or a cancellation leaves it usable."""

    def __init__(self, runner: Runner, path: str) -> None:
        with _forking:
            self._socket = socket.socket(socket.AF_UNIX)
            _sockets.add(self._socket)
        self._duplicate: socket.socket | None = None
        self._runner: Runner = runner
        self._process: int = os.getpid()
        self._decoder = Decoder()
        self._outgoing = memoryview(b"")
        self._answer: Answer = []
        self._unanswered: int = 0
        # Whether an exception, such as KeyboardInterrupt, may have come between a call and its record.
        self._is_torn: bool = False
        self._socket.setblocking(False)
        self._socket.connect(path)
        _search.check_listener(self._socket, path)

    def __del__(self) -> None:
        with contextlib.suppress(AttributeError):
            self._release()

    def _release(self) -> None:
        self._socket.close()
        if self._duplicate:
            self._duplicate.close()

    def close(self) -> None:
        """Ends the connection, and wakes its reader. The descriptor stays valid for that reader."""
        with contextlib.suppress(OSError):
            if self._process == os.getpid():
                self._socket.shutdown(socket.SHUT_RDWR)
            else:
                self._release()

    def did_handle(self) -> None:
        """Confirms that the lines of `read` were handled."""
        self._is_torn = False

    @property
    def is_torn(self) -> bool:
        return self._is_torn

    def send(self, data: bytes) -> None:
        self._is_torn = True
        self._outgoing = memoryview(bytes(self._outgoing) + data if self._outgoing else data)
        try:
            self._flush()
        except OSError as error:
            raise NotSent("the agent has disconnected") from error

    def _flush(self) -> None:
        try:
            if self._outgoing:
                self._outgoing = self._outgoing[self._socket.send(self._outgoing, _NO_SIGNAL):]
        except BlockingIOError:
            pass

    async def read(self, deadline: float) -> list[Line]:
        """Returns the next lines, of which there may be none."""
        self._is_torn = False
        if not await self._runner.wait(deadline, self._socket.fileno(), bool(self._outgoing)):
            raise Silent("the agent does not answer")
        return self.receive() or []

    async def wait_beside_reader(self) -> bool:
        """Waits for bytes or the end, while another task may `read`. Returns False in a fork."""
        if self._process != os.getpid():
            return False
        if not self._duplicate:
            # An event loop has one reader for each descriptor.
            with _forking:
                self._duplicate = self._socket.dup()
                _sockets.add(self._duplicate)
        return await self._runner.wait(math.inf, self._duplicate.fileno()) and self._process == os.getpid()

    def receive(self) -> list[Line] | None:
        """Returns the next lines without waiting, or None if the socket is empty."""
        self._is_torn = True
        try:
            self._flush()
        except OSError:
            # The agent's refusal may wait to be read.
            self._outgoing = memoryview(b"")
        try:
            chunk: bytes = self._socket.recv(_READ_BYTES)
        except BlockingIOError:
            return None
        if not chunk:
            raise ConnectionError("the agent has disconnected")
        return self._decoder.lines(chunk)

    async def ask(self, requests: list[bytes], deadline: float) -> list[Answer]:
        """Sends requests, and returns their answers. It discards those of interrupted calls."""
        if self._is_torn:
            raise NotSent("an earlier call was interrupted")
        self.send(b"".join(requests))
        self._unanswered += len(requests)
        answers: list[Answer] = []
        while self._unanswered:
            for line in await self.read(deadline):
                self._answer.append(line)
                if "end" in line or "error" in line:
                    answers.append(self._answer)
                    self._answer = []
                    self._unanswered -= 1
        self._is_torn = False
        return answers[len(answers) - len(requests):]
