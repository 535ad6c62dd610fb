"""The calls of a node, written once for both runners."""

import contextlib
import logging
import os
import weakref
from collections.abc import Awaitable, Callable, Iterable
from typing import TYPE_CHECKING, Any, Literal

from . import _feeds as feeds
from . import _protocol as protocol
from ._feeds import Change, Event, Feed
from ._held import HeldTuples
from ._link import Link, log
from ._protocol import Answer, Data, Entry, Error, Line, Loss, Member, Message, Question
from ._runner import BlockingRunner, Runner, Work, deadline_after
from ._streams import AsyncStream, Mirror

if TYPE_CHECKING:
    from ._process import AgentProcess

# The default timeout in seconds. Chosen here: as long as the packaged service takes for several restarts.
TIMEOUT: float = 30
# Seconds between two checks of the agent, and for its answer. Chosen here: members notice a failure later.
_CHECK_INTERVAL: float = 1
_CHECK_TIMEOUT: float = 3

_nodes: "weakref.WeakSet[AsyncNode]" = weakref.WeakSet()


class AsyncNode:
    """A program's access to its agent. Times are in seconds, and a `timeout` of None waits for ever."""

    def __init__(self, runner: Runner, agent: str, process: "AgentProcess | None") -> None:
        self._link = Link(runner, agent)
        self._held = HeldTuples(self._link)
        self._process: AgentProcess | None = process
        self._pid: int = os.getpid()
        self._streams: weakref.WeakSet[AsyncStream[Any]] = weakref.WeakSet()
        self._work: list[Work] = []
        self._doubt: str = ""
        _nodes.add(self)

    @property
    def path(self) -> str:
        """The agent's control socket, for `connect` and for `--agent` of the commands."""
        return self._link.path

    async def close(self, *, timeout: float | None = TIMEOUT) -> None:
        """Ends the streams and the ephemeral tuples, and an agent that this process has started."""
        self._resume()
        if self._link.is_closed:
            return
        self._link.is_closed, self._doubt = True, "the node is closed"
        self._link.reset()
        if self._process:
            await self._process.stop(self._link.runner, deadline_after(timeout))

    async def __aenter__(self) -> "AsyncNode":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    # Messages.

    async def broadcast(
        self, topic: Data, message: Data, *more: Data,
        order: Literal["fifo", "causal", "none", "urgent"] = "fifo", timeout: float | None = TIMEOUT,
    ) -> None:
        """Sends messages to all members, including this one. An empty topic is none."""
        rest: bytes = protocol.broadcast_options(protocol.to_bytes(topic), order)
        requests: list[bytes] = [
            b"broadcast %d %b%b" % (len(data), rest, data)
            for data in map(protocol.to_bytes, (message, *more))]
        self._resume()
        await self._link.ask(requests, deadline_after(timeout), self._link.short, is_write=True)

    async def send(self, member: str, message: Data, *, timeout: float | None = TIMEOUT) -> None:
        """Sends a message to another member, by name or address, and waits for its agent's confirmation."""
        data: bytes = protocol.to_bytes(message)
        line: bytes = protocol.request("send", member, str(len(data)))
        await self._ask(line + data, timeout, is_write=True, is_long=True)

    async def listen(
        self, *topics: Data, timeout: float | None = TIMEOUT
    ) -> AsyncStream[Message | Loss]:
        """Returns the messages from now on. Without topics: direct ones, and those that the agent hears."""
        return await self._stream(feeds.Listener(() if topics == ("",) else topics), timeout)

    async def ask(
        self, question: Data, *, to: str | Iterable[str] | None = None, tag: str | None = None,
        within: float = 5, timeout: float | None = TIMEOUT,
    ) -> list[tuple[str, bytes]]:
        """Asks all other members, or some, and returns the names and answers that come `within` a time.

        `tag` is KEY=VALUE. The timeout begins after `within`.
        """
        if tag is not None and "=" not in tag:
            raise ValueError(f"tag is {tag!r}: use the text KEY=VALUE")
        data: bytes = protocol.to_bytes(question)
        audience: list[str] = [f"to={name}" for name in ([to] if isinstance(to, str) else to or [])]
        if to is not None and not audience:
            return []
        line: bytes = protocol.request(
            "ask", str(len(data)), *protocol.milliseconds("within", within), *audience,
            *[f"tag={tag}"] * (tag is not None))
        wait: float | None = None if timeout is None else within + timeout
        answer: Answer = await self._ask(line + data, wait, is_write=True, is_long=True)
        return [(protocol.sender(reply), protocol.payload(reply)) for reply in answer if "payload" in reply]

    async def questions(self, *, timeout: float | None = TIMEOUT) -> AsyncStream[Question]:
        """Returns the questions of other members. Each goes to one reader at this agent."""
        await self._ask(b"health\n", timeout)
        self._link.require_keep_open("answers to questions")
        return await self._stream(feeds.Questions(), timeout)

    async def answer(self, question: Question, answer: Data, *, timeout: float | None = TIMEOUT) -> bool:
        """Answers a question. Returns False when its asker has stopped waiting."""
        data: bytes = protocol.to_bytes(answer)
        line: bytes = protocol.request("answer", question.id, str(len(data)))
        try:
            await self._ask(line + data, timeout, is_write=True)
        except Error as error:
            if error.reason != "late":
                raise
            return False
        return True

    # Tuples.

    async def get(self, key: Data, *, timeout: float | None = TIMEOUT) -> bytes | None:
        """Returns the value of a key."""
        return protocol.value((await self._read(protocol.request("tuple-get", key), timeout))[0])

    async def entry(self, key: Data, *, timeout: float | None = TIMEOUT) -> Entry | None:
        """Returns the tuple of a key, with its version."""
        answer: Answer = await self._read(protocol.request("tuple-get", key), timeout)
        return protocol.entry(answer[0]) if answer[-1]["found"] else None

    async def entries(self, prefix: Data = "", *, timeout: float | None = TIMEOUT) -> list[Entry]:
        """Returns the tuples below a prefix, in the order of their keys."""
        answer: Answer = await self._read(protocol.request("tuple-list", prefix), timeout)
        return [protocol.entry(line) for line in answer if "version" in line]

    async def put(
        self, key: Data, value: Data, *, ephemeral: bool = False, expires: float | None = None,
        renewed: float | None = None, if_absent: bool = False, if_version: str | None = None,
        timeout: float | None = TIMEOUT,
    ) -> str:
        """Writes a tuple, and returns its version.

        An ephemeral tuple ends with this process, and returns after a restart of the agent. `expires` ends
        a tuple after a time. `renewed` does too, but the agent extends the time for as long as it runs.
        A tuple has at most one of these three lifetimes, and one of the two conditions.
        """
        data: bytes = protocol.to_bytes(value)
        request: bytes = protocol.put(
            key, data, *["ephemeral"] * bool(ephemeral), *protocol.milliseconds("expires", expires),
            *protocol.milliseconds("renewed", renewed), *["if-absent"] * bool(if_absent),
            *[f"if-version={if_version}"] * (if_version is not None))
        return str((await self._write(key, request, data if ephemeral else None, timeout))["version"])

    async def remove(
        self, key: Data, *, if_version: str | None = None, timeout: float | None = TIMEOUT
    ) -> bool:
        """Removes a tuple, and returns whether there was one."""
        if if_version is None:
            self._held.forget(protocol.to_text(key))
        condition: list[str] = [f"if-version={if_version}"] * (if_version is not None)
        request: bytes = protocol.request("tuple-remove", key, *condition)
        return bool((await self._write(key, request, None, timeout))["found"])

    async def watch(
        self, prefix: Data = "", *, timeout: float | None = TIMEOUT
    ) -> AsyncStream[Change[bytes]]:
        """Returns the present tuples below a prefix, and then their changes."""
        return await self._stream(feeds.tuple_watch(prefix, omits_prefix=False), timeout)

    async def mirror(self, prefix: Data = "", *, timeout: float | None = TIMEOUT) -> Mirror:
        """Returns a mapping of the tuples below a prefix, which follows their changes."""
        watch: feeds.Watch[bytes] = feeds.tuple_watch(prefix, omits_prefix=True)
        stream: AsyncStream[Change[bytes]] = await self._stream(watch, timeout)
        self.follow(stream, lambda _: None)
        return Mirror(stream, watch, self._is_doubtful)

    # Members.

    async def members(self, *, timeout: float | None = TIMEOUT) -> list[Member]:
        """Returns the living members."""
        answer: Answer = await self._read(b"members\n", timeout)
        return [member for line in answer if "status" in line and (member := protocol.member(line))]

    async def watch_members(self, *, timeout: float | None = TIMEOUT) -> AsyncStream[Change[Member]]:
        """Returns the living members by their ids, and then their changes."""
        return await self._stream(feeds.Watch(b"watch\n", feeds.member_change), timeout)

    async def owners(
        self, key: str, *, role: str | None = None, count: int = 1, timeout: float | None = TIMEOUT
    ) -> list[str]:
        """Returns the names of the members that own a key, among those that offer a role."""
        request: bytes = protocol.request("owner", key, str(count), *[role] if role else [])
        return list((await self._ask(request, timeout, is_long=True))[-1]["owners"])

    # The background.

    def follow(self, stream: AsyncStream[Event], function: Callable[[Event], object]) -> None:
        """Calls a function for each event, in the background and also in forks. Exceptions are logged."""

        async def work() -> None:
            async for event in stream:
                try:
                    if isinstance(result := function(event), Awaitable):
                        await result
                except Exception:
                    log.exception("%r has failed", function)
            self._work.remove(work)

        self._spawn(work)

    def _spawn(self, work: Work) -> None:
        self._resume()
        self._work.append(work)
        self._link.runner.spawn(work)

    def _is_doubtful(self) -> bool:
        was_paused: bool = not self._link.is_closed and self._link.runner.resume()
        self._resume()
        return was_paused or bool(self._doubt)

    def _resume(self) -> None:
        """Continues in a new process or event loop. Servers that fork in C call no hook of Python."""
        if self._pid == os.getpid():
            if not self._link.is_closed:
                self._link.runner.resume()
            return
        self._pid = os.getpid()
        self._link.reset()
        self._held = HeldTuples(self._link)
        if self._process:
            self._process.did_fork()
        for stream in list(self._streams):
            stream._interrupt(is_fork=True)
        for work in [] if self._link.is_closed else list(self._work):
            self._link.runner.spawn(work)

    async def _open(self, timeout: float | None) -> "AsyncNode":
        link, process = self._link, self._process

        def while_starting(error: OSError) -> None:
            if process:
                process.check_start()
            elif not self._doubt:
                self._doubt = link.describe(error)
                log.warning("%s; waiting", self._doubt)

        link.while_away = while_starting
        try:
            await self._ask(b"health\n", timeout)
        except BaseException:
            await self.close(timeout=_CHECK_TIMEOUT)
            raise
        link.while_away, self._doubt = lambda _: process.tend() if process else None, ""
        self._spawn(self._keep)
        return self

    async def _keep(self) -> None:
        """Checks the agent, restores the ephemeral tuples, and logs the agent's notices."""
        notices: AsyncStream[Line] = AsyncStream(self._link, feeds.Notices(), self._resume)
        while not self._link.is_closed:
            doubt: str = ""
            try:
                if self._process:
                    self._process.tend()
                # It passes no gate, at which writes may wait for a slow member.
                request: bytes = b"info\n" if self._process else b"health\n"
                health, = await self._link.ask([request], deadline_after(_CHECK_TIMEOUT), None)
                if self._process:
                    self._process.remember(health)
                if health[-1].get("cutOff"):
                    doubt = "the agent reaches no other member"
                else:
                    self._link.has_warned = False
            except Error as error:
                doubt = str(error)
            if self._link.is_closed:
                return
            if bool(doubt) != bool(self._doubt):
                log.log(logging.WARNING if doubt else logging.INFO, "%s", doubt or "the agent is in touch")
            self._doubt = doubt
            with contextlib.suppress(Error):
                await self._held.restore(deadline_after(_CHECK_TIMEOUT))
            try:
                if "text" in (line := await notices.next(_CHECK_INTERVAL)):
                    if not (self._process and self._process.is_own):
                        log.warning("%s", line["text"])
            except (TimeoutError, StopAsyncIteration):
                pass
            except Error:
                notices._interrupt()
                await self._link.runner.wait(deadline_after(_CHECK_INTERVAL))

    async def _ask(
        self, request: bytes, timeout: float | None, is_write: bool = False, is_long: bool = False
    ) -> Answer:
        self._resume()
        link: Link = self._link
        deadline: float = deadline_after(timeout)
        return (await link.ask([request], deadline, link.long if is_long else link.short, is_write))[0]

    async def _read(self, request: bytes, timeout: float | None) -> Answer:
        answer: Answer = await self._ask(request, timeout)
        self._link.warn_if_cut_off(answer[-1])
        return answer

    async def _write(self, key: Data, request: bytes, held: bytes | None, timeout: float | None) -> Line:
        self._resume()
        name: str = protocol.to_text(key)
        if held is None and name not in self._held:
            return (await self._ask(request, timeout, is_write=True))[-1]
        return await self._held.write(name, request, held, deadline_after(timeout))

    async def _stream(self, feed: Feed[Event], timeout: float | None) -> AsyncStream[Event]:
        self._resume()
        stream: AsyncStream[Event] = AsyncStream(self._link, feed, self._resume)
        self._streams.add(stream)
        await stream._begin(deadline_after(timeout))
        return stream


async def connect(
    runner: Runner, agent: str | int | os.PathLike[str] | None, timeout: float | None
) -> AsyncNode:
    name: str = os.fspath(agent) if isinstance(agent, os.PathLike) else str(agent or "")
    return await AsyncNode(runner, name or os.environ.get("GRAPEVINE_AGENT", ""), None)._open(timeout)


async def start(
    runner: Runner, program: str | os.PathLike[str] | None, timeout: float | None, options: dict[str, object]
) -> AsyncNode:
    # Its imports would double the time of `import grapevine`.
    from ._process import AgentProcess

    process = AgentProcess(program, options)
    return await AsyncNode(runner, process.path, process)._open(timeout)


def _continue_in_fork() -> None:
    # An asyncio node continues at its next use, when the fork has an event loop.
    for node in list(_nodes):
        if isinstance(node._link.runner, BlockingRunner):
            node._resume()


os.register_at_fork(after_in_child=_continue_in_fork)
