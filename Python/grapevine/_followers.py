"""The functions that a node calls for the events of streams."""

import functools
import os
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

from ._clock import monotonic
from ._link import log
from ._runner import Runner, deadline_after, wait_until
from ._streams import AsyncStream

# Seconds that `close` waits for running functions. Chosen here: half of the time that `docker stop` allows.
_CLOSE_TIMEOUT: float = 5


class Follower(NamedTuple):
    stream: AsyncStream[Any]
    function: Callable[[Any], object]
    in_forks: bool


class Followers:
    def __init__(self, runner: Runner) -> None:
        self.is_stopped: bool = False
        self._runner: Runner = runner
        self._all: dict[int, Follower] = {}
        # The threads or tasks that are within a function.
        self._busy: set[object] = set()

    def add(self, follower: Follower) -> None:
        self._all[id(follower)] = follower
        self._runner.spawn(functools.partial(self._run, follower, os.getpid()))

    def did_fork(self) -> None:
        inherited, self._all, self._busy = self._all, {}, set()
        for follower in inherited.values():
            if follower.in_forks and not self.is_stopped:
                self.add(follower)
            else:
                follower.stream.close()

    async def stop(self, deadline: float) -> None:
        """Begins no further call, and waits for those that run, except the caller's own."""
        self.is_stopped = True
        own: set[object] = {self._runner.caller()}
        # The other half of the time is for the handover of a started agent.
        deadline = deadline_after(min((deadline - monotonic()) / 2, _CLOSE_TIMEOUT))
        if not await wait_until(lambda: self._busy <= own, self._runner, deadline):
            log.warning("the node closes while a function of follow still runs")

    async def _run(self, follower: Follower, process: int) -> None:
        if process != os.getpid():
            return
        caller, busy = self._runner.caller(), self._busy
        async for event in follower.stream:
            try:
                busy.add(caller)
                if self.is_stopped:
                    break
                if isinstance(result := follower.function(event), Awaitable):
                    await result
            except BaseException as error:
                if not isinstance(error, Exception) and (process != os.getpid() or self._runner.ends(error)):
                    raise
                log.exception("%r has failed", follower.function)
            finally:
                busy.discard(caller)
            if busy is not self._busy:
                return  # The process has forked during the call, and the fork has a follower of its own.
        self._all.pop(id(follower), None)
