"""Calling and serving roles on an event loop, with many requests in flight on each connection."""

import asyncio
import functools
import itertools
import os
from collections.abc import Awaitable, Callable, Iterator
from typing import NamedTuple

from ._channel import GRACE, Call, Channel, Request, failure, unconfirmed
from ._clock import monotonic
from ._link import Link
from ._protocol import Error, Line
from ._roles import EXIT_TIMEOUT, AsyncServer, Roles, reply_frame

# Seconds between two searches for requests that the agent has not answered in time.
_CHECK_INTERVAL: float = 1


class _Pump:
    """Reads and writes a channel in callbacks of the running loop. Frames of one turn share a system call."""

    def __init__(self, channel: Channel, take: Callable[[Line, bytes], None]) -> None:
        self.channel: Channel = channel
        self.loop: asyncio.AbstractEventLoop = asyncio.get_running_loop()
        # Receives the reason why the connection has ended.
        self.ended: asyncio.Future[Exception] = self.loop.create_future()
        self._take: Callable[[Line, bytes], None] = take
        self._process: int = os.getpid()
        self._is_flush_due: bool = False
        self._is_blocked: bool = False
        self._descriptor: int = channel.connection.borrow(self)
        self.loop.add_reader(self._descriptor, self.handle)

    def send(self, frame: bytes, is_alone: bool = False) -> int:
        """Queues a frame, as `Channel.queue` does. With `is_alone`, no other frame is worth waiting for."""
        end: int = self.channel.queue(frame)
        if is_alone:
            self._flush()
        elif not self._is_flush_due:
            self._is_flush_due = True
            self.loop.call_soon(self._flush)
        return end

    def end(self, reason: Exception) -> None:
        if self.ended.done():
            return
        # A fork shares the parent's epoll instance, and must not change it (epoll(7)).
        if self._process == os.getpid():
            self.loop.remove_reader(self._descriptor)
            self.loop.remove_writer(self._descriptor)
        self.channel.connection.give_back(self)
        self.ended.set_result(reason)

    def handle(self, frames: list[tuple[Line, bytes]] | None = None) -> None:
        """Handles frames that were received earlier, or else those that the socket has now."""
        # Replies that are made meanwhile leave together.
        self._is_flush_due = True
        try:
            for line, data in self.channel.receive() if frames is None else frames:
                if "id" in line:
                    self._take(line, data)
                else:
                    self.channel.check(line)
        except (OSError, Error) as error:
            self.end(error)
        self._flush()

    def _flush(self) -> None:
        self._is_flush_due = False
        if self.ended.done():
            return
        self.channel.flush()
        if self._is_blocked != bool(self.channel.unsent):
            self._is_blocked = not self._is_blocked
            if self._is_blocked:
                self.loop.add_writer(self._descriptor, self._flush)
            else:
                self.loop.remove_writer(self._descriptor)


class _HandlerTask(asyncio.Task[None]):
    """A task that outlasts the end of `asyncio.run`, which cancels all tasks while its loop is stopped."""

    def cancel(self, msg: object = None) -> bool:
        return self.get_loop().is_running() and super().cancel(msg)


class _LoopServer(AsyncServer):
    """Calls the handler on the event loop, and awaits its result in a task of its own."""

    _pump: _Pump | None = None

    async def _begin(self, deadline: float) -> None:
        first: list[tuple[Channel, list[tuple[Line, bytes]]]] = [await self._connect(self._limit, deadline)]
        self._link.runner.spawn(functools.partial(self._work, first))
        # A task that is cancelled before its first step would leave the connection open.
        await asyncio.sleep(0)

    def _send(self, channel: Channel, frame: bytes) -> None:
        if self._pump and self._pump.channel is channel:
            self._pump.send(frame, is_alone=True)
        else:
            super()._send(channel, frame)

    async def _work(self, first: list[tuple[Channel, list[tuple[Line, bytes]]]]) -> None:
        while connected := first.pop() if first else await self._reconnect(self._limit):
            await self._serve(*connected)

    async def _serve(self, channel: Channel, frames: list[tuple[Line, bytes]]) -> None:
        """Serves until the connection ends."""
        tasks: set[asyncio.Task[None]] = set()

        def take(line: Line, data: bytes) -> None:
            number: int = line["id"]
            try:
                result: object = self._handler(Request(data, line.get("key")))
                if isinstance(result, (bytes, str)) or not isinstance(result, Awaitable):
                    pump.send(reply_frame(number, result))
                else:
                    tasks.add(task := _HandlerTask(self._await(number, result, pump), loop=pump.loop))
                    task.add_done_callback(tasks.discard)
            except Exception as error:
                pump.send(self._failure_frame(number, error))

        pump = self._pump = _Pump(channel, take)
        try:
            pump.handle(frames)
            await asyncio.wait([pump.ended])
        except asyncio.CancelledError:
            # `asyncio.run` is ending.
            self._stop()
            await asyncio.wait([pump.ended], timeout=EXIT_TIMEOUT)
            raise
        finally:
            if not pump.loop.is_closed():
                pump.end(Error("the server is closed", "closed"))
                # Nobody can receive their replies.
                for task in tasks:
                    task.cancel()
            self._disconnect(channel)

    async def _await(self, number: int, result: Awaitable[object], pump: _Pump) -> None:
        self._busy.add(task := asyncio.current_task())
        try:
            pump.send(reply_frame(number, await result))
        except (Exception, asyncio.CancelledError) as error:
            if not pump.ended.done():
                pump.send(self._failure_frame(number, error))
        finally:
            self._busy.discard(task)


class _Pending(NamedTuple):
    reply: asyncio.Future[bytes]
    deadline: float
    # The result of `Channel.queue`.
    end: int


class _Caller:
    """The connection that all requests of an event loop share."""

    def __init__(self, link: Link) -> None:
        self._pending: dict[int, _Pending] = {}
        self._numbers: Iterator[int] = itertools.count(1)
        self.pump: _Pump = _Pump(Channel(link), self._take)
        self._watcher: asyncio.Task[None] = self.pump.loop.create_task(self._watch())
        self._watcher.add_done_callback(self._did_end)

    async def request(self, call: Call) -> bytes:
        number: int = next(self._numbers)
        reply: asyncio.Future[bytes] = self.pump.loop.create_future()
        end: int = self.pump.send(call.frame(number), is_alone=not self._pending)
        self._pending[number] = _Pending(reply, call.deadline + GRACE, end)
        try:
            return await reply
        finally:
            if self._pending.pop(number, None) and not self.pump.ended.done():
                self.pump.send(b"cancel %d\n" % number)

    def _take(self, line: Line, data: bytes) -> None:
        if (pending := self._pending.pop(line["id"], None)) and not pending.reply.done():
            if "error" in line:
                pending.reply.set_exception(failure(line))
            else:
                pending.reply.set_result(data)

    async def _watch(self) -> None:
        """Replaces a timer for each request, which only a hung agent would need."""
        is_cancelled: bool = False
        # At the end of `asyncio.run`, handlers that are finishing may still wait for their own requests.
        while not self.pump.ended.done() and (self._pending or not is_cancelled):
            try:
                await asyncio.wait([self.pump.ended], timeout=0.01 if is_cancelled else _CHECK_INTERVAL)
            except asyncio.CancelledError:
                is_cancelled = True
            now: float = monotonic()
            for pending in self._pending.values():
                if pending.deadline <= now and not pending.reply.done():
                    pending.reply.set_exception(unconfirmed("the agent does not respond"))

    def _did_end(self, _: object) -> None:
        self.pump.end(ConnectionError("the event loop is ending"))
        reason: Exception = self.pump.ended.result()
        for pending in self._pending.values():
            if not pending.reply.done():
                may_have_run: bool = self.pump.channel.may_have_run(pending.end)
                pending.reply.set_exception(unconfirmed(reason) if may_have_run else reason)


class LoopRoles(Roles):
    _caller: _Caller | None = None

    async def request(self, call: Call) -> bytes:
        return await self._link.retry(lambda: self._current().request(call), call.deadline)

    def _current(self) -> _Caller:
        caller: _Caller | None = self._caller
        if not caller or caller.pump.ended.done() or caller.pump.loop is not asyncio.get_running_loop():
            caller = self._caller = _Caller(self._link)
        return caller

    def _server_type(self) -> type[AsyncServer]:
        return _LoopServer
