"""Calling and serving roles with threads or greenlets. `_loop_roles` does the same on an event loop.

Each thread has a connection of its own, so that no request passes from one thread to another.
"""

import atexit
import contextlib
import functools
import inspect
import math
import os
from collections.abc import Awaitable, Callable

from . import _protocol as protocol
from ._blocking import finish
from ._channel import GRACE, Call, Channel, Request, failure, unconfirmed
from ._link import Link, log
from ._protocol import Data, Error, Line
from ._runner import deadline_after, wait_until

Handler = Callable[[Request], Data | None | Awaitable[Data | None]]

# Seconds that a normal exit waits for running handlers: as long as an agent waits when it shuts down.
EXIT_TIMEOUT: float = 10
# Idle connections that are kept for later requests.
_IDLE_LIMIT: int = 64


def reply_frame(number: int, reply: object) -> bytes:
    if reply is not None and not isinstance(reply, (bytes, str, bytearray, memoryview)):
        raise TypeError(f"a handler must return text, bytes or None, not {type(reply).__name__}")
    data: bytes = b"" if reply is None else protocol.to_bytes(reply)
    return b"reply %d %d\n%b" % (number, len(data), data)


class AsyncServer:
    """Serves a role in the background, in the process that has called `serve`."""

    def __init__(self, link: Link, role: str, handler: Handler, limit: int, owner: object) -> None:
        if limit < 1:
            raise ValueError(f"limit is {limit!r}: use at least 1")
        self._link: Link = link
        self._role: str = role
        self._handler: Handler = handler
        self._limit: int = limit
        # The node, which would close its link if nothing referred to it.
        self._owner: object = owner
        self._process: int = os.getpid()
        self._is_stopping: bool = False
        self._channels: set[Channel] = set()
        # The threads or tasks that are within the handler.
        self._busy: set[object] = set()

    async def close(self, *, timeout: float | None = EXIT_TIMEOUT) -> None:
        """Receives no further requests, and waits for the running ones. After the timeout, these fail."""
        self._stop()
        await self._drain(deadline_after(timeout))

    async def __aenter__(self) -> "AsyncServer":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @property
    def _is_serving(self) -> bool:
        return not self._is_stopping and not self._link.is_closed and self._process == os.getpid()

    async def _begin(self, deadline: float) -> None:
        """Returns once the role is offered."""
        raise NotImplementedError

    def _stop(self) -> None:
        """Asks the agent for no further requests. It ends each connection after the last reply."""
        was_serving, self._is_stopping = self._is_serving, True
        for channel in self._channels.copy() if was_serving else ():
            self._send(channel, b"stop\n")

    async def _drain(self, deadline: float) -> None:
        # A handler that closes its server cannot wait for its own reply.
        if self._process != os.getpid() or self._link.runner.caller() in self._busy:
            return
        try:
            if not await wait_until(lambda: not self._channels, self._link.runner, deadline):
                log.warning("the server of %r closes while its handler still runs", self._role)
        finally:
            for channel in self._channels.copy():
                channel.connection.close()

    def _send(self, channel: Channel, frame: bytes) -> None:
        channel.queue(frame)
        channel.flush()

    async def _connect(self, limit: int, deadline: float) -> tuple[Channel, list[tuple[Line, bytes]]]:
        """Returns a connection once the role is offered, and the requests that have arrived on it so far."""
        async def step() -> tuple[Channel, list[tuple[Line, bytes]]]:
            if not self._is_serving:
                raise Error("the server is closed", "closed")
            channel: Channel = Channel(self._link, protocol.request("serve", self._role, f"limit={limit}"))
            try:
                self._channels.add(channel)
                if self._is_stopping:
                    channel.queue(b"stop\n")
                frames: list[tuple[Line, bytes]] = []
                while not any("id" not in line for line, _ in frames):
                    frames += await channel.next(deadline)
                channel.check(next(line for line, _ in frames if "id" not in line))
                return channel, frames
            except BaseException:
                self._disconnect(channel)
                raise

        return await self._link.retry(step, deadline)

    async def _reconnect(self, limit: int) -> tuple[Channel, list[tuple[Line, bytes]]] | None:
        """Waits for the agent to return. Returns None once the server is closed."""
        while self._is_serving:
            try:
                return await self._connect(limit, math.inf)
            except Error as error:
                if self._is_serving:
                    log.warning("the role %r is not served, retrying: %s", self._role, error)
                    await self._link.runner.wait(deadline_after(1))
        return None

    def _disconnect(self, channel: Channel) -> None:
        channel.connection.close()
        self._channels.discard(channel)

    def _failure_frame(self, number: int, error: BaseException) -> bytes:
        log.error("the handler of %r has failed", self._role, exc_info=error)
        text: bytes = f"{type(error).__name__}: {error}".removesuffix(": ").encode(errors="replace")[:4096]
        return b"fail %d %d\n%b" % (number, len(text), text)


class _ThreadServer(AsyncServer):
    """Runs the handler on `limit` threads."""

    async def _begin(self, deadline: float) -> None:
        if inspect.iscoroutinefunction(self._handler):
            raise TypeError("a blocking node cannot await a handler: use grapevine.aio")
        atexit.register(self._close_at_exit)
        for _ in range(self._limit):
            first: list[tuple[Channel, list[tuple[Line, bytes]]]] = [await self._connect(1, deadline)]
            self._link.runner.spawn(functools.partial(self._work, first))

    async def _drain(self, deadline: float) -> None:
        await super()._drain(deadline)
        if not self._channels:
            atexit.unregister(self._close_at_exit)

    def _close_at_exit(self) -> None:
        finish(self.close())

    async def _work(self, first: list[tuple[Channel, list[tuple[Line, bytes]]]]) -> None:
        while connected := first.pop() if first else await self._reconnect(1):
            channel, frames = connected
            try:
                while self._process == os.getpid():
                    for line, data in frames:
                        if "id" in line:
                            channel.queue(self._handle(line["id"], Request(data, line.get("key"))))
                        else:
                            channel.check(line)
                    if self._process == os.getpid():
                        frames = await channel.next(math.inf)
            except (OSError, Error):
                pass
            finally:
                self._disconnect(channel)

    def _handle(self, number: int, request: Request) -> bytes:
        self._busy.add(caller := self._link.runner.caller())
        try:
            return reply_frame(number, self._handler(request))
        except BaseException as error:
            if not isinstance(error, Exception) and (
                    self._process != os.getpid() or self._link.runner.ends(error)):
                raise
            return self._failure_frame(number, error)
        finally:
            self._busy.discard(caller)


class Roles:
    """The servers of a node in one process, and its connections for requests."""

    def __init__(self, link: Link) -> None:
        self._link: Link = link
        self._servers: list[AsyncServer] = []
        self._idle: list[Channel] = []

    async def serve(
        self, role: str, handler: Handler, limit: int, deadline: float, owner: object
    ) -> AsyncServer:
        if not callable(handler):
            raise TypeError(f"the handler is {handler!r}: pass a function")
        server: AsyncServer = self._server_type()(self._link, role, handler, limit, owner)
        self._servers = [each for each in self._servers if each._is_serving or each._channels] + [server]
        try:
            await server._begin(deadline)
        except BaseException:
            server._stop()
            raise
        return server

    async def stop(self, deadline: float) -> None:
        """Closes all servers at once."""
        for server in self._servers:
            server._stop()
        for server in self._servers:
            await server._drain(deadline)

    async def request(self, call: Call) -> bytes:
        async def step() -> bytes:
            channel: Channel | None = None
            with contextlib.suppress(IndexError):
                channel = self._idle.pop()
            return await self._exchange(channel or Channel(self._link), call)

        return await self._link.retry(step, call.deadline)

    def _server_type(self) -> type[AsyncServer]:
        return _ThreadServer

    async def _exchange(self, channel: Channel, call: Call) -> bytes:
        end: int = channel.queue(call.frame(1))
        result: tuple[Line, bytes] | None = None
        try:
            while not result:
                for frame in await channel.next(call.deadline + GRACE):
                    if "id" in frame[0]:
                        result = frame
                    elif not result:
                        channel.check(frame[0])
        except BaseException as error:
            # The agent then cancels the request.
            channel.connection.close()
            if isinstance(error, OSError) and not isinstance(error, TimeoutError):
                self._idle.clear()
                if channel.may_have_run(end):
                    raise unconfirmed(error.strerror or error) from None
            raise
        # The line `closed` may have come with the result.
        if len(self._idle) < _IDLE_LIMIT and result is frame and not channel.unsent:
            self._idle.append(channel)
        if "error" in result[0]:
            raise failure(result[0])
        return result[1]
