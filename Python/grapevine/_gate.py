"""A limit on calls at once."""

import itertools
from collections import OrderedDict
from collections.abc import Awaitable, Callable

from ._protocol import Unavailable
from ._runner import Bell, Result, Runner, native_lock


class Gate:
    """Admits the first callers of a queue. It counts no permits, which an interruption could lose."""

    def __init__(self, runner: Runner, count: int) -> None:
        self._runner: Runner = runner
        self._count: int = count
        self._queue: OrderedDict[object, Bell | None] = OrderedDict()
        self._lock = native_lock()

    async def run(self, work: Callable[[], Awaitable[Result]], deadline: float, path: str) -> Result:
        ticket: object = object()
        try:
            try:
                with self._lock:
                    bell: Bell | None = self._runner.bell() if len(self._queue) >= self._count else None
                    self._queue[ticket] = bell
                if bell and not await bell.wait(deadline):
                    raise Unavailable(f"earlier calls still wait for the agent at {path}")
                return await work()
            finally:
                self._leave(ticket)
        except BaseException:
            # A signal handler may have interrupted the first attempt.
            self._leave(ticket)
            raise

    def _leave(self, ticket: object) -> None:
        with self._lock:
            self._queue.pop(ticket, None)
            if self._queue:
                for bell in list(filter(None, itertools.islice(self._queue.values(), self._count))):
                    bell.ring()
