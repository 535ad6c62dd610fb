"""The calls of `grapevine` for asyncio. They use the running event loop, and no thread."""

import asyncio
import contextlib
import math
import os
import threading
import time
from collections.abc import Callable, Coroutine
from types import BuiltinFunctionType
from typing import Any

from . import _node
from ._clock import monotonic
from ._link import log
from ._node import AsyncNode
from ._presence import AsyncConnection, AsyncPresence
from ._roles import AsyncServer
from ._runner import TIMEOUT, Bell, Result, Work
from ._streams import AsyncStream

__all__ = ["AsyncConnection", "AsyncNode", "AsyncPresence", "AsyncServer", "AsyncStream", "connect", "start"]


def _settle(future: asyncio.Future[bool], result: bool) -> None:
    if not future.done():
        future.set_result(result)


class _Timer:
    """Calls a function on the running event loop at a deadline of the real clock."""

    def __init__(self, deadline: float, function: Callable[[], None]) -> None:
        self._loop: asyncio.AbstractEventLoop = asyncio.get_running_loop()
        self._deadline: float = deadline
        self._function: Callable[[], None] | None = function
        self._handle: asyncio.TimerHandle | threading.Timer = self._schedule()

    def cancel(self) -> None:
        self._function = None
        self._handle.cancel()

    def _schedule(self) -> asyncio.TimerHandle | threading.Timer:
        # An event loop reads `time.monotonic`, so its timers never fire once freezegun has replaced that.
        if isinstance(time.monotonic, BuiltinFunctionType):
            return self._loop.call_later(self._deadline - monotonic(), self._fire)
        thread: threading.Timer = threading.Timer(min(self._deadline - monotonic(), 86_400), self._wake_loop)
        thread.daemon = True
        thread.start()
        return thread

    def _wake_loop(self) -> None:
        # The loop may have been closed.
        with contextlib.suppress(RuntimeError):
            self._loop.call_soon_threadsafe(self._fire)

    def _fire(self) -> None:
        if self._function and monotonic() < self._deadline:
            # The loop's clock jumps when a test freezes it.
            self._handle = self._schedule()
        elif self._function:
            self._function()


async def _until(future: asyncio.Future[bool], deadline: float) -> bool:
    """Returns False at the deadline. Before Python 3.12, `wait_for` can swallow a cancellation."""
    if deadline == math.inf:
        return await future
    timer: _Timer = _Timer(deadline, lambda: _settle(future, False))
    try:
        return await future
    finally:
        timer.cancel()


class _Bell:
    def __init__(self) -> None:
        self._rung: asyncio.Future[bool] = asyncio.get_running_loop().create_future()

    async def wait(self, deadline: float) -> bool:
        return await _until(self._rung, deadline)

    def ring(self) -> None:
        _settle(self._rung, True)


class _Runner:
    def __init__(self) -> None:
        # The event loop has only weak references to tasks (asyncio.create_task).
        self._tasks: set[asyncio.Task[None]] = set()
        # Work without an event loop: `asyncio.run` cancels all tasks at its end.
        self._paused: list[Work] = []
        self._process: int = os.getpid()

    async def wait(self, deadline: float, descriptor: int = -1, writes: bool = False) -> bool:
        loop: asyncio.AbstractEventLoop = asyncio.get_running_loop()
        ready: asyncio.Future[bool] = loop.create_future()
        if descriptor < 0:
            return await _until(ready, deadline)
        process: int = os.getpid()
        loop.add_reader(descriptor, _settle, ready, True)
        if writes:
            loop.add_writer(descriptor, _settle, ready, True)
        try:
            return await _until(ready, deadline)
        finally:
            # A fork shares the parent's epoll instance, and must not change it (epoll(7)).
            if process == os.getpid():
                loop.remove_reader(descriptor)
                loop.remove_writer(descriptor)

    def bell(self) -> Bell:
        return _Bell()

    def spawn(self, work: Work) -> None:
        def did_end(task: asyncio.Task[None]) -> None:
            self._tasks.discard(task)
            if task.cancelled():
                self._paused.append(work)
            elif error := task.exception():
                # A plain signal handler raises in whichever task runs.
                if isinstance(error, Exception):
                    log.error("background work was interrupted", exc_info=error)
                self._paused.append(work)
                _Timer(monotonic() + 1, self.resume)

        if self._process != os.getpid():
            self._process, self._tasks = os.getpid(), set()
        try:
            task: asyncio.Task[None] = asyncio.get_running_loop().create_task(work())
        except RuntimeError:
            return self._paused.append(work)
        self._tasks.add(task)
        task.add_done_callback(did_end)

    def resume(self) -> None:
        paused, self._paused = self._paused, []
        for work in paused:
            self.spawn(work)

    def is_paused(self) -> bool:
        return bool(self._paused) or not all(task.get_loop().is_running() for task in self._tasks.copy())

    def has_greenlets(self) -> bool:
        return False

    def caller(self) -> object:
        return asyncio.current_task()

    def ends(self, error: BaseException) -> bool:
        if isinstance(error, asyncio.CancelledError):
            # It may come from another task that was awaited. Python 3.10 cannot tell.
            return bool(getattr(asyncio.current_task(), "cancelling", lambda: 1)())
        return isinstance(error, (GeneratorExit, KeyboardInterrupt, SystemExit))

    async def shelter(self, write: Callable[[], Coroutine[Any, Any, Result]], deadline: float) -> Result:
        # The handlers of `loop.add_signal_handler` run between the steps of tasks.
        return await write()


async def connect(
    agent: str | int | os.PathLike[str] | None = None, *, timeout: float | None = TIMEOUT
) -> AsyncNode:
    """Waits until a running agent is ready: see `grapevine.connect`."""
    return await _node.connect(_Runner(), agent, timeout)


async def start(
    *, program: str | os.PathLike[str] | None = None, timeout: float | None = TIMEOUT, **options: object
) -> AsyncNode:
    """Starts an agent, and waits until it is ready: see `grapevine.start`."""
    return await _node.start(_Runner(), program, timeout, options)
