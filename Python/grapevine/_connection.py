"""One connection to an agent."""

import contextlib
import math
import os
import socket
import threading
import weakref
from _socket import SocketType

from . import _search
from ._protocol import Answer, Decoder, Line
from ._runner import Runner, native_lock

# `recv` allocates this much. From 128 KiB on, glibc would map pages for each call (mallopt(3)).
_READ_BYTES: int = 64 << 10
_NO_SIGNAL: int = getattr(socket, "MSG_NOSIGNAL", 0)

# A fork must close its copies, or the parent's tuples would outlive the parent.
_connections: "weakref.WeakSet[Connection]" = weakref.WeakSet()
_forking = native_lock()


def no_forks() -> threading.RLock:
    """Returns a lock that delays forks, while descriptors are open that they would not close."""
    return _forking


def _close_inherited() -> None:
    global _forking
    _forking = native_lock()
    for inherited in list(_connections):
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
        self._duplicate: SocketType | None = None
        # A descriptor must not be closed during a system call or a wait: its number may be used again.
        self._lock = native_lock()
        self._waiters: list[object] = []
        self._is_closed: bool = False
        self._runner: Runner = runner
        self._process: int = os.getpid()
        self._decoder = Decoder()
        self._outgoing: bytes | memoryview = b""
        self._answer: Answer = []
        self._unanswered: int = 0
        # Whether an exception, such as KeyboardInterrupt, may have come between a call and its record.
        self._is_torn: bool = False
        with _forking:
            # It serves any thread, while gevent's `socket.socket` belongs to the one that has made it.
            self._socket = SocketType(socket.AF_UNIX)
            _connections.add(self)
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
        """Ends the connection. If readers wait, it wakes them, and the last one frees the descriptors."""
        self._is_closed = True
        if self._process != os.getpid():
            return self._detach()
        with self._lock:
            with contextlib.suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)
            if not self._waiters:
                self._release()

    def _detach(self) -> None:
        """Closes a fork's copies. libev aborts if a greenlet waits at a closed one, so that gets a dummy."""
        if not self._waiters or not self._runner.has_greenlets():
            return self._release()
        with contextlib.closing(SocketType(socket.AF_UNIX)) as dummy:
            for end in self._socket, self._duplicate:
                if end and end.fileno() >= 0:
                    os.dup2(dummy.fileno(), end.fileno(), inheritable=False)

    def is_awaited_by_others(self) -> bool:
        if self._process != os.getpid():
            return False
        # A socket forgets its number before the system has closed it.
        with self._lock:
            return self._socket.fileno() >= 0 and self._runner.caller() not in self._waiters

    def did_handle(self) -> None:
        """Confirms that the lines of `read` were handled."""
        self._is_torn = False

    @property
    def is_torn(self) -> bool:
        return self._is_torn

    def send(self, data: bytes) -> None:
        self._is_torn = True
        self._outgoing = bytes(self._outgoing) + data if self._outgoing else data
        try:
            self._flush()
        except TimeoutError:
            raise
        except OSError as error:
            raise NotSent("the agent has disconnected") from error

    def _flush(self) -> None:
        try:
            with self._lock:
                sent: int = self._socket.send(self._outgoing, _NO_SIGNAL) if self._outgoing else 0
            self._outgoing = memoryview(self._outgoing)[sent:] if sent < len(self._outgoing) else b""
        except BlockingIOError:
            pass

    async def read(self, deadline: float) -> list[Line]:
        """Returns the next lines, of which there may be none."""
        self._is_torn = False
        if not await self._wait(deadline, self._socket, bool(self._outgoing)):
            raise Silent("the agent does not respond")
        return self._receive()

    async def wait(self, deadline: float, writes: bool) -> None:
        if not await self._wait(deadline, self._socket, writes):
            raise Silent("the agent does not respond")

    def send_from(self, unsent: bytearray) -> None:
        """Sends and removes bytes in one step: see `_ledger`."""
        with contextlib.suppress(BlockingIOError), self._lock:
            del unsent[:[*map(self._socket.send, [unsent], [_NO_SIGNAL])][0]]

    def receive_into(self, chunks: list[bytes]) -> bool:
        """Receives and appends bytes in one step. Returns False if the socket is empty."""
        try:
            with self._lock:
                chunks += [b""] if self._is_closed else map(self._socket.recv, [_READ_BYTES])
        except BlockingIOError:
            return False
        if not chunks[-1]:
            raise ConnectionError("the agent has disconnected")
        return True

    async def wait_beside_reader(self) -> None:
        """Waits for bytes or the end, while another task may `read`. Returns at once in a fork."""
        if self._process != os.getpid():
            return
        if not self._duplicate:
            # An event loop has one reader for each descriptor.
            with _forking, self._lock:
                if self._is_closed:
                    return
                self._duplicate = SocketType(fileno=os.dup(self._socket.fileno()))
        await self._wait(math.inf, self._duplicate, False)

    def borrow(self, borrower: object) -> int:
        """Returns the descriptor for an event loop to watch. It stays open until `give_back`."""
        with self._lock:
            if self._is_closed:
                raise NotSent("the connection is closed")
            self._waiters.append(borrower)
            return self._socket.fileno()

    def give_back(self, borrower: object) -> None:
        """Closes the connection, once the event loop no longer watches it."""
        self._waiters.remove(borrower)
        self.close()

    async def _wait(self, deadline: float, end: SocketType, writes: bool) -> bool:
        # `close` sets its flag before it looks for waiters, so one of the two sees the other.
        self._waiters.append(caller := self._runner.caller())
        try:
            return self._is_closed or await self._runner.wait(deadline, end.fileno(), writes)
        finally:
            self._waiters.remove(caller)
            if self._is_closed:
                self.close()

    def _receive(self) -> list[Line]:
        self._is_torn = True
        try:
            if self._outgoing:
                self._flush()
        except OSError:
            # The agent's refusal may wait to be read.
            self._outgoing = b""
        try:
            with self._lock:
                chunk: bytes = b"" if self._is_closed else self._socket.recv(_READ_BYTES)
        except BlockingIOError:
            return []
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
