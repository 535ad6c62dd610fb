"""The ways to wait.

All calls are written once, as coroutines. The waits of `_blocking` never suspend, so its `finish` runs such a
coroutine on the caller's thread. `aio` has the runner for asyncio.
"""

import _thread
import math
import threading
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar

from ._clock import monotonic

Result = TypeVar("Result")
Work = Callable[[], Coroutine[Any, Any, None]]

# The default timeout in seconds. Chosen here: as long as the packaged service takes for several restarts.
TIMEOUT: float = 30

# For sections that never wait. gevent does not replace this lock, and its own can hang between threads.
native_lock: "Callable[[], threading.RLock]" = getattr(_thread, "RLock")


def deadline_after(timeout: float | None) -> float:
    return math.inf if timeout is None else monotonic() + timeout


class Bell(Protocol):
    """Wakes the one caller that has made it."""

    async def wait(self, deadline: float) -> bool:
        """Returns False at the deadline."""

    def ring(self) -> None:
        """Ends the wait, also one that begins later. Further calls do nothing."""


class Runner(Protocol):
    async def wait(self, deadline: float, descriptor: int = -1, writes: bool = False) -> bool:
        """Waits until a descriptor is readable, or with `writes` writable. Returns False at the deadline."""

    def bell(self) -> Bell:
        """Creates a bell for the caller."""

    def spawn(self, work: Work) -> None:
        """Runs work in the background."""

    def resume(self) -> None:
        """Restarts the work whose event loop has ended."""

    def is_paused(self) -> bool:
        """Whether some work has no running event loop."""

    def has_greenlets(self) -> bool:
        """Whether threads are greenlets, whose waits continue in a fork."""

    def caller(self) -> object:
        """Identifies the present thread or task."""

    def ends(self, error: BaseException) -> bool:
        """Whether a BaseException is meant for the background work or the program, and not for one call."""

    async def shelter(self, write: Callable[[], Coroutine[Any, Any, Result]], deadline: float) -> Result:
        """Runs a write where no signal handler interrupts it. The caller's wait can be interrupted."""


async def wait_until(
    condition: Callable[[], bool], runner: Runner, deadline: float, pause: float = 0.001
) -> bool:
    """Returns False at the deadline."""
    while not condition():
        if monotonic() >= deadline:
            return False
        await runner.wait(min(deadline, deadline_after(pause)))
    return True
