"""Requests to roles on one connection, as Docs/control-socket.md describes them, and their errors."""

import json
from typing import NamedTuple

from . import _protocol as protocol
from ._clock import monotonic
from ._connection import Connection
from ._link import Link
from ._protocol import Data, Error, Line, Unconfirmed
from ._runner import native_lock

# Seconds that the agent may take beyond a request's own timeout, which it enforces.
GRACE: float = 3

_JSON: json.JSONDecoder = json.JSONDecoder()


class Request(NamedTuple):
    """A request to a role, as its handler receives it. `key` is None if the caller has named none."""

    data: bytes
    key: str | None


class RequestError(Error):
    """A request to a role has failed. Each cause has a subclass."""


class NobodyServes(RequestError):
    """No reachable member serves the role. The request has not run."""


class Refused(RequestError):
    """The request has not run, for example because it is too large."""


class TimedOut(RequestError):
    """No reply arrived in time. The request may have run."""


class HostLost(RequestError):
    """The host failed, or its program exited, before it replied. The request may have run."""


class HandlerFailed(RequestError):
    """The handler has run, and has raised an exception. The message includes its type and text."""


_ERRORS: dict[str, type[RequestError]] = {
    "nobodyServes": NobodyServes, "refused": Refused, "timedOut": TimedOut, "hostLost": HostLost,
    "handlerFailed": HandlerFailed}


def failure(line: Line) -> Error:
    """Returns the exception for a request's line with `error`."""
    return _ERRORS.get(line["reason"], RequestError)(line["error"], line["reason"])


def unconfirmed(cause: object) -> Unconfirmed:
    return Unconfirmed(f"{cause}: the request may have run")


class Call:
    """The arguments of one request, which is sent again only if it cannot have run."""

    __slots__ = "_data", "_words", "deadline"

    def __init__(self, role: str, data: Data, key: str | None, within: float) -> None:
        if not 0 < within <= 86_400:
            raise ValueError(f"within is {within!r}: use more than 0 and at most 86400 seconds")
        self._data: bytes = protocol.to_bytes(data)
        self._words: bytes = protocol.word(protocol.to_bytes(role))
        if key is not None:
            self._words += b" " + protocol.word(b"key=" + protocol.to_bytes(key))
        # The rest of the line has at most 64 bytes.
        if len(self._words) > protocol.LINE_LIMIT - 64:
            raise Refused(
                f"the request has not run: role and key exceed {protocol.LINE_LIMIT - 64} bytes", "refused")
        self.deadline: float = monotonic() + within

    def frame(self, number: int) -> bytes:
        left: int = max(1, int((self.deadline - monotonic()) * 1000))
        return b"request %d %d %b within=%d\n%b" % (number, len(self._data), self._words, left, self._data)


class Channel:
    """A connection after `requests` or `serve`. One reader receives, and any thread may send."""

    def __init__(self, link: Link, first_line: bytes = b"requests\n") -> None:
        self.connection: Connection = link.connect()
        self.unsent: bytearray = bytearray(first_line)
        # The numbers of bytes that were ever queued, and that the agent's socket has accepted.
        self._queued: int = len(first_line)
        self.sent: int = 0
        # Whether the agent has said that all which it has not answered was not done.
        self.is_closed_by_agent: bool = False
        # Requests that wait for the agent's first line. An exiting agent closes new connections without a
        # line, and a request on such a connection could not be repeated.
        self._early: bytearray | None = bytearray() if first_line == b"requests\n" else None
        self._lock = native_lock()
        self._received: bytearray = bytearray()
        # The length that `_received` needs for its first frame, if that is known.
        self._needed: int = 0

    def queue(self, frame: bytes) -> int:
        """Queues a frame for `flush`, and returns the value of `sent` at which it has left."""
        with self._lock:
            (self.unsent if self._early is None else self._early).extend(frame)
            self._queued += len(frame)
            return self._queued

    def flush(self) -> None:
        """Sends what the socket accepts. If the connection has ended, `receive` reports that."""
        with self._lock:
            before: int = len(self.unsent)
            try:
                if before:
                    self.connection.send_from(self.unsent)
            except TimeoutError:
                # A signal handler has raised it.
                raise
            except OSError:
                return self.unsent.clear()
            self.sent += before - len(self.unsent)

    async def next(self, deadline: float) -> list[tuple[Line, bytes]]:
        """Sends and waits, and returns the next lines with their payloads, of which there may be none."""
        self.flush()
        await self.connection.wait(deadline, bool(self.unsent))
        return self.receive()

    def receive(self) -> list[tuple[Line, bytes]]:
        """Returns the complete frames, without waiting. Raises OSError at the end of the connection."""
        chunks: list[bytes] = []
        frames: list[tuple[Line, bytes]] = []
        if not self.connection.receive_into(chunks):
            return frames
        self._received += chunks[0]
        if len(self._received) < self._needed:
            return frames
        data: bytes = bytes(self._received)
        start = self._needed = 0
        while body := data.find(b"\n", start) + 1:
            try:
                line: Line = _JSON.raw_decode(data[start:body].decode())[0]
            except ValueError:
                raise ConnectionError("the process at the socket is not an agent") from None
            end: int = body + line.get("length", 0)
            if end > len(data):
                self._needed = end - start
                break
            frames.append((line, data[body:end]))
            start = end
        del self._received[:start]
        return frames

    def check(self, line: Line) -> None:
        """Handles a line without an id. Raises ConnectionError if a new connection may succeed."""
        if "end" in line:
            with self._lock:
                self.unsent += self._early or b""
                self._early = None
        elif "error" in line or line.get("event") == "closed":
            self.is_closed_by_agent = True
            if "error" not in line or line.get("reason") == "notReady":
                raise ConnectionError(line.get("error", "it is leaving"))
            if line["error"].startswith("unknown request"):
                raise Error("the agent is too old for requests to roles: upgrade it")
            protocol.checked([line])

    def may_have_run(self, end: int) -> bool:
        """Whether the agent may have begun the request for which `queue` has returned `end`."""
        return self.sent >= end and not self.is_closed_by_agent
