"""A node's periodic work. It has no reference to the node, so that a node which nobody uses can end."""

import contextlib
import logging
import os
from typing import TYPE_CHECKING

from ._feeds import Notices
from ._held import HeldTuples
from ._link import Link, log
from ._protocol import Error, Line
from ._runner import deadline_after
from ._streams import AsyncStream

if TYPE_CHECKING:
    from ._process import AgentProcess

# Seconds between two checks of the agent, and for its answer. Chosen here: members notice a failure later.
_CHECK_INTERVAL: float = 1
CHECK_TIMEOUT: float = 3


class Keeper:
    def __init__(self, link: Link, held: HeldTuples, process: "AgentProcess | None", doubt: str = "") -> None:
        # Why mirrors may be stale; empty while the agent is in touch.
        self.doubt: str = doubt
        self._link: Link = link
        self._held: HeldTuples = held
        self._process: AgentProcess | None = process
        self._pid: int = os.getpid()
        self._is_abandoned: bool = False

    def abandon(self) -> None:
        """Closes the link as soon as it holds no tuple."""
        self._is_abandoned = True
        if self._held.is_empty:
            self._link.close()

    async def run(self) -> None:
        """Checks the agent, restores the ephemeral tuples, and logs the agent's notices."""
        notices: AsyncStream[Line] = AsyncStream(self._link, Notices(), lambda: None)
        while not self._link.is_closed and self._pid == os.getpid():
            doubt: str = await self._check()
            if self._link.is_closed:
                return
            if bool(doubt) != bool(self.doubt):
                log.log(logging.WARNING if doubt else logging.INFO, "%s", doubt or "the agent is in touch")
            self.doubt = doubt
            with contextlib.suppress(Error):
                await self._held.restore(deadline_after(CHECK_TIMEOUT))
            if self._is_abandoned:
                self.abandon()
            try:
                if "text" in (line := await notices.next(_CHECK_INTERVAL)):
                    if not (self._process and self._process.is_own):
                        log.warning("%s", line["text"])
            except (TimeoutError, StopAsyncIteration):
                pass
            except Error:
                notices._interrupt()
                await self._link.runner.wait(deadline_after(_CHECK_INTERVAL))

    async def _check(self) -> str:
        request: bytes = b"info\n" if self._process else b"health\n"
        try:
            # It passes no gate, at which writes may wait for a slow member.
            health, = await self._link.ask([request], deadline_after(CHECK_TIMEOUT), None)
        except Error as error:
            if self._process and error.reason == "notPermitted":
                # This process has changed its user, and now is a plain client.
                self._process = None
                return await self._check()
            return str(error)
        if self._process:
            self._process.remember(health)
        if "problem" in health[-1]:
            return str(health[-1]["problem"])
        if health[-1].get("cutOff"):
            return "the agent reaches no other member"
        if health[-1].get("lacksTuples"):
            return "the agent lacks tuples, because it is catching up or they exceed its limits"
        self._link.has_warned = False
        return ""
