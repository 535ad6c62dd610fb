"""The connections of a node to its agent, and the rule for repeating a request."""

import logging
import weakref
from collections.abc import Awaitable, Callable

from . import _search
from ._clock import monotonic
from ._connection import Connection, NotSent, no_forks
from ._gate import Gate
from ._protocol import Answer, Error, Line, Unavailable, Unconfirmed, checked, request
from ._runner import Result, Runner, wait_until

log: logging.Logger = logging.getLogger("grapevine")

# Seconds between two attempts to reach the agent. Chosen here: a short part of its start.
PAUSE: float = 0.03
# Calls at once that the agent answers by itself: its `ControlServer.clientLimit`.
_SHORT_CALLS: int = 16
# Calls at once that wait for other members. Chosen here: as many as `answerQuestions` handles in Swift.
_LONG_CALLS: int = 64


class Link:
    """Lends each call a connection of its own, so that a slow or cancelled call disturbs no other."""

    def __init__(self, runner: Runner, agent: str) -> None:
        self.runner: Runner = runner
        self.path: str = ""
        self.is_closed: bool = False
        # Called with the cause while the agent is away.
        self.while_away: Callable[[OSError], None] = lambda _: None
        # Whether a read has warned since the agent was last in touch with another member.
        self.has_warned: bool = False
        self._agent: str = agent
        self._all: set[weakref.ref[Connection]] = set()
        self.reset()

    def reset(self) -> None:
        """Ends all connections. In a fork, it also replaces the gates, which other threads may hold."""
        for reference in self._all.copy():
            if connection := reference():
                connection.close()
        self._idle: list[Connection] = []
        self.short: Gate = Gate(self.runner, _SHORT_CALLS)
        self.long: Gate = Gate(self.runner, _LONG_CALLS)

    def close(self) -> None:
        self.is_closed = True
        self.reset()

    async def await_release(self, deadline: float) -> None:
        """Waits until the readers that `close` has woken have freed their descriptors."""
        with no_forks():
            connections: list[Connection] = [each for reference in self._all.copy() if (each := reference())]
        await wait_until(
            lambda: not any(each.is_awaited_by_others() for each in connections), self.runner, deadline)

    def connect(self) -> Connection:
        self.path = self.path or _search.find(self._agent)
        try:
            # With the lock, `await_release` misses no connection that is being made.
            with no_forks():
                self.check_open()
                connection = Connection(self.runner, self.path)
                self._all.add(weakref.ref(connection, self._all.discard))
        except PermissionError:
            raise PermissionError("this user may not use it: start it with --admit-group") from None
        if self.is_closed:
            connection.close()
        self.check_open()
        return connection

    def check_open(self) -> None:
        if self.is_closed:
            raise Error("the node is closed", "closed")

    def warn_if_cut_off(self, last: Line) -> None:
        """Logs the first read of each partition."""
        had_warned, self.has_warned = self.has_warned, bool(last.get("cutOff"))
        if last.get("cutOff") and not had_warned:
            log.warning("a read may be incomplete or outdated: the agent reaches no other member")

    async def open(self, deadline: float, *options: str) -> Connection:
        """Returns a connection to a ready agent. An agent stays ready until it leaves."""
        connection: Connection = self.connect()
        answer, = await connection.ask([request("keep-open", *options)], deadline)
        if refusal := answer[-1].get("error"):
            raise ConnectionError(refusal)
        if not checked((await connection.ask([b"health\n"], deadline))[0])["ready"]:
            raise ConnectionError("it has not joined its cluster, or is missing tuples")
        return connection

    async def retry(self, step: Callable[[], Awaitable[Result]], deadline: float) -> Result:
        """Repeats a step for as long as it raises OSError."""
        while True:
            self.check_open()
            try:
                return await step()
            except TimeoutError:
                raise
            except OSError as error:
                self.check_open()
                self.while_away(error)
                if monotonic() >= deadline:
                    raise Unavailable(self.describe(error)) from None
            await self.runner.wait(min(deadline, monotonic() + PAUSE))

    def describe(self, error: OSError) -> str:
        return f"no agent is ready at {self.path}: {error.strerror or error}" if self.path else str(error)

    def _take_idle(self) -> Connection | None:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    async def ask(
        self, requests: list[bytes], deadline: float, gate: Gate | None, is_write: bool = False
    ) -> list[Answer]:
        """Returns the answers to requests, or raises the first refusal."""
        answers: list[Answer] = []
        pending: list[bytes] = requests

        async def step() -> None:
            nonlocal pending
            while pending:
                connection: Connection = self._take_idle() or await self.open(deadline)
                try:
                    received: list[Answer] = await connection.ask(pending, deadline)
                except BaseException as error:
                    connection.close()
                    if isinstance(error, NotSent):
                        self._idle.clear()
                    if is_write:
                        check_unsent(error)
                    raise
                if len(self._idle) < _SHORT_CALLS:
                    self._idle.append(connection)
                # A leaving agent refuses all further requests, so their order stays.
                while received and is_premature(received[-1]):
                    cause: str = received.pop()[-1].get("error", "it is not ready")
                answers.extend(received)
                pending = pending[len(received):]
                if pending:
                    raise ConnectionError(cause)

        try:
            if gate:
                await gate.run(lambda: self.retry(step, deadline), deadline, self.path)
            else:
                await self.retry(step, deadline)
        except Unavailable as error:
            if answers and is_write:
                raise Unconfirmed(f"only {len(answers)} of {len(requests)} were sent: {error}") from None
            raise
        if len(answers) == 1 and "error" not in answers[0][-1]:
            return answers
        refused: list[int] = [index for index, answer in enumerate(answers) if "error" in answer[-1]]
        if refused and len(answers) > 1:
            answers[refused[0]][-1]["error"] += (
                f" ({len(refused)} of {len(answers)} were refused, first number {refused[0] + 1}; "
                "the others were sent)")
        if refused:
            checked(answers[refused[0]])
        return answers


def is_premature(answer: Answer) -> bool:
    """Whether the agent has done nothing, or has read a part of its map, because it starts or leaves."""
    return answer[-1].get("reason") in ("notReady", "ended") or answer[-1].get("ready") is False


def check_unsent(error: BaseException) -> None:
    """Raises Unconfirmed if a connection has failed after a write, which `retry` must not repeat."""
    if isinstance(error, OSError) and not isinstance(error, (NotSent, TimeoutError)):
        raise Unconfirmed(f"{error.strerror or error}: the write may have been applied") from None
