"""A connection's traffic, recorded so that an exception of a signal handler loses no part of it.

CPython runs handlers at the start of a function, after a call and at a jump (CHECK_EVAL_BREAKER in its
Python/ceval.c). Each change of state here is thus one line without those. `map` hides a system call in one.
"""

from collections import deque
from collections.abc import Callable
from typing import Generic, TypeVar

from ._connection import Connection, NotSent
from ._protocol import Decoder, Line

Request = TypeVar("Request")


class Ledger(Generic[Request]):
    def __init__(self, connection: Connection) -> None:
        self.connection: Connection = connection
        # The requests without an answer.
        self.pending: deque[Request] = deque()
        self._unsent: bytearray = bytearray()
        self._chunks: list[bytes] = []
        self._lines: deque[Line] = deque()

    def send(self, requests: list[Request], data: bytes) -> None:
        earlier: deque[Request] = self.pending
        self.pending, self._unsent = earlier + deque(requests), self._unsent + data
        if not self._flush():
            self.pending = earlier
            raise NotSent("the agent has disconnected")

    async def wait(self, deadline: float) -> None:
        await self.connection.wait(deadline, bool(self._unsent))

    def receive(self) -> bool:
        """Returns False if the socket is empty."""
        # After a failure, the agent's refusal may wait to be read.
        self._flush()
        return self.connection.receive_into(self._chunks)

    def handle(self, report: Callable[[Line], None], answer: Callable[[Request, Line], None]) -> None:
        """Passes the received lines on. After an exception, one of them may come again."""
        whole, end, rest = b"".join(self._chunks).rpartition(b"\n")
        if end:
            self._lines, self._chunks = self._lines + deque(Decoder().lines(whole + end)), [rest]
        while self._lines:
            line: Line = self._lines[0]
            if self.pending and ("end" in line or "error" in line):
                answer(self.pending[0], line)
                del self.pending[0], self._lines[0]
            else:
                report(line)
                del self._lines[0]

    def _flush(self) -> bool:
        try:
            if self._unsent:
                self.connection.send_from(self._unsent)
        except OSError as error:
            if isinstance(error, TimeoutError):
                raise
            self._unsent.clear()
            return False
        return True
