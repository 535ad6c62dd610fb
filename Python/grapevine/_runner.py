"""The ways to wait.

All calls are written once, as coroutines. The blocking runner's waits never suspend, so `finish` runs such a
coroutine on the caller's thread. `aio` has the runner for asyncio.
"""

import math
import queue
import select
import threading
import time
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar

Result = TypeVar("Result")
Work = Callable[[], Coroutine[Any, Any, None]]


def deadline_after(timeout: float | None) -> float:
    return math.inf if timeout is None else time.monotonic() + timeout


class Gate(Protocol):
    """A semaphore."""

    async def enter(self, deadline: float) -> bool:
        """Returns False at the deadline."""

    def leave(self) -> None:
        """Admits the next caller."""


class Runner(Protocol):
    async def wait(self, deadline: float, descriptor: int = -1, writes: bool = False) -> bool:
        """Waits until a descriptor is readable, or with `writes` writable. Returns False at the deadline."""

    def gate(self, count: int) -> Gate:
        """Creates a gate for so many callers."""

    def spawn(self, work: Work) -> None:
        """Runs work in the background."""

    def resume(self) -> bool:
        """Restarts the work whose event loop has ended, and returns whether there was any."""


def finish(coroutine: Coroutine[Any, Any, Result]) -> Result:
    """Runs a coroutine of the blocking runner."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        result: Result = end.value
        return result
    raise TypeError("a blocking node cannot await: use grapevine.aio")


class BlockingGate:
    """A queue of permits, which is faster than `threading.Semaphore`, and usable in signal handlers."""

    def __init__(self, count: int) -> None:
        self._permits: queue.SimpleQueue[bool] = queue.SimpleQueue()
        for _ in range(count):
            self.leave()

    async def enter(self, deadline: float) -> bool:
        timeout: float | None = None if deadline == math.inf else max(0, deadline - time.monotonic())
        try:
            return self._permits.get(True, timeout)
        except queue.Empty:
            return False

    def leave(self) -> None:
        self._permits.put(True)


class BlockingRunner:
    async def wait(self, deadline: float, descriptor: int = -1, writes: bool = False) -> bool:
        poller = select.poll()
        if descriptor >= 0:
            poller.register(descriptor, select.POLLIN | select.POLLOUT * writes)
        # poll(2) takes milliseconds as an int.
        while not poller.poll(min(max(0, deadline - time.monotonic()), 86_400) * 1000):
            if time.monotonic() >= deadline:
                return False
        return True

    def gate(self, count: int) -> Gate:
        return BlockingGate(count)

    def spawn(self, work: Work) -> None:
        threading.Thread(target=lambda: finish(work()), name="grapevine", daemon=True).start()

    def resume(self) -> bool:
        return False
