"""The calls of a node, written once for both runners."""

import os
import sys
import weakref
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, Literal

from . import _feeds as feeds
from . import _protocol as protocol
from ._blocking import BlockingRunner
from ._channel import Call
from ._clock import monotonic
from ._feeds import Change, Event, Feed
from ._followers import Follower, Followers
from ._held import HeldTuples
from ._keeper import CHECK_TIMEOUT, Keeper
from ._link import Link, log
from ._presence import AsyncPresence, PresenceChange, PresenceFeed
from ._protocol import (
    Answer, Data, Entry, Error, Key, Line, Loss, Member, Message, Question, Unavailable, Unconfirmed)
from ._roles import EXIT_TIMEOUT, AsyncServer, Handler, Roles
from ._runner import TIMEOUT, Runner, deadline_after
from ._streams import AsyncStream, Mirror

if TYPE_CHECKING:
    from ._process import AgentProcess

# Seconds that `close` waits for woken readers. Chosen here: one on a stopped event loop never comes.
_RELEASE_TIMEOUT: float = 2

_nodes: "weakref.WeakSet[AsyncNode]" = weakref.WeakSet()
# A node of `start` holds its agent, even if nothing refers to it.
_starters: "set[AsyncNode]" = set()


class AsyncNode:
    """A program's access to its agent. Times are in seconds, and a `timeout` of None waits for ever."""

    def __init__(self, runner: Runner, agent: str, process: "AgentProcess | None") -> None:
        self._link = Link(runner, agent)
        self._held = HeldTuples(self._link)
        self._process: AgentProcess | None = process
        self._pid: int = os.getpid()
        self._streams: weakref.WeakSet[AsyncStream[Any]] = weakref.WeakSet()
        self._followers: Followers = Followers(runner)
        self._roles: Roles = self._new_roles()
        self._keeper: Keeper = Keeper(self._link, self._held, process)
        _nodes.add(self)
        if process:
            _starters.add(self)

    def __del__(self) -> None:
        # Streams and mirrors refer to their node, so none is left.
        if hasattr(self, "_keeper") and not sys.is_finalizing():
            self._keeper.abandon()

    @property
    def path(self) -> str:
        """The agent's control socket, for `connect` and for `--agent` of the commands."""
        return self._link.path

    async def close(self, *, timeout: float | None = TIMEOUT) -> None:
        """Ends the streams and the ephemeral tuples, and a started agent that no other call shares.

        It first waits up to 10 s for running handlers of `serve`, and up to 5 s for running functions of
        `follow`. Both may still use the node.
        """
        self._resume()
        if self._followers.is_stopped:
            return
        deadline: float = deadline_after(timeout)
        try:
            # The other half of the time is for followers, and for the handover of a started agent.
            await self._roles.stop(deadline_after(min((deadline - monotonic()) / 2, EXIT_TIMEOUT)))
            await self._followers.stop(deadline)
        finally:
            self._link.close()
            _starters.discard(self)
            if self._process:
                await self._process.stop(self._link.runner, deadline)
        await self._link.await_release(min(deadline, deadline_after(_RELEASE_TIMEOUT)))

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
        """Sends a message to a member, by name or address, and waits for its agent's confirmation."""
        data: bytes = protocol.to_bytes(message)
        line: bytes = protocol.request("send", member, str(len(data)))
        await self._ask(line + data, timeout, is_write=True, is_long=True)

    async def listen(
        self, *topics: Data, history: bool = False, timeout: float | None = TIMEOUT
    ) -> AsyncStream[Message | Loss]:
        """Returns the messages from now on. Without topics: direct ones, and those that the agent hears.

        With `history`, the earlier messages that the agent has or fetches come too.
        """
        self._resume()
        deadline: float = deadline_after(timeout)
        # Once the agent has joined, all that it marks as old is from before this call.
        members, = await self._link.ask([b"members\n"], deadline, None)
        is_alone: bool = all("self" in line for line in members if "status" in line)
        listener: feeds.Listener = feeds.Listener(() if topics == ("",) else topics, history, is_alone)
        return await self._stream(listener, deadline - monotonic())

    async def ask(
        self, question: Data, *, to: str | Iterable[str] | None = None, tag: str | None = None,
        within: float = 5, partial: bool = False, timeout: float | None = TIMEOUT,
    ) -> list[tuple[str, bytes]]:
        """Asks all other members, or some, and returns the names and answers that come `within` a time.

        `tag` is KEY=VALUE, and only `to` can name this member. The timeout begins after `within`. Raises
        Incomplete if a member fails or does not reply in time, unless you pass `partial=True`. Raises
        Truncated if an answer was cut off.
        """
        if tag is not None and "=" not in tag:
            raise ValueError(f"tag is {tag!r}: use the text KEY=VALUE")
        data: bytes = protocol.to_bytes(question)
        asked: list[str] = [to] if isinstance(to, str) else list(to or [])
        if to is not None and not asked:
            return []
        line: bytes = protocol.request(
            "ask", str(len(data)), *protocol.milliseconds("within", within),
            *[f"to={name}" for name in asked], *[f"tag={tag}"] * (tag is not None))
        wait: float | None = None if timeout is None else within + timeout
        answer: Answer = await self._ask(line + data, wait, is_write=True, is_long=True)
        if not partial:
            protocol.check_complete(answer, asked)
        return protocol.replies(answer)

    async def questions(self, *, timeout: float | None = TIMEOUT) -> AsyncStream[Question]:
        """Returns the questions of other members. Each goes to one reader at this agent."""
        # This waits until the agent is ready, which the stream itself does not.
        await self._ask(b"health\n", timeout)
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

    # Requests to roles.

    async def request(self, role: str, data: Data, *, key: str | None = None, within: float = 30) -> bytes:
        """Sends a request to one host that serves a role, or to the owner of `key`, and returns the reply.

        The request runs at most once. Raises NobodyServes, Refused, TimedOut, HostLost or HandlerFailed,
        which are RequestErrors. While the agent restarts, the request waits for it `within` the same time.
        """
        self._resume()
        return await self._roles.request(Call(role, data, key, within))

    async def serve(
        self, role: str, handler: Handler, *, limit: int = 16, timeout: float | None = TIMEOUT
    ) -> AsyncServer:
        """Serves a role in the background, and returns once the role is offered.

        The handler's result is the reply, and its exception reaches the caller as text. At most `limit`
        requests run at once: on threads, or with asyncio on the event loop. Serving continues after a
        restart of the agent, and ends when the result or the node is closed, or this process exits.
        Forks do not serve.
        """
        self._resume()
        return await self._roles.serve(role, handler, limit, deadline_after(timeout), self)

    def _new_roles(self) -> Roles:
        if isinstance(self._link.runner, BlockingRunner):
            return Roles(self._link)
        # A blocking program need not import asyncio.
        from ._loop_roles import LoopRoles
        return LoopRoles(self._link)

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
        return protocol.entries(answer)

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

    async def put_many(
        self, tuples: Mapping[Key, Data] | Iterable[tuple[Data, Data]], *, expires: float | None = None,
        renewed: float | None = None, timeout: float | None = TIMEOUT,
    ) -> list[str]:
        """Writes a mapping, or pairs of keys and values, and returns their versions in the same order.

        It is much faster than a loop over `put`. It is not atomic: if the agent refuses a tuple, it still
        writes the others, and the call raises Error. The timeout is for the whole call.
        """
        options: bytes = b"".join(
            b" " + word.encode()
            for word in protocol.milliseconds("expires", expires) + protocol.milliseconds("renewed", renewed))
        keys: list[Data] = []
        values: list[bytes] = []
        for pair in tuples.items() if isinstance(tuples, Mapping) else tuples:
            if isinstance(pair, (str, bytes)):
                raise TypeError(f"{pair!r} is not a pair: pass a mapping, or pairs of keys and values")
            key, value = pair
            keys.append(key)
            values.append(protocol.to_bytes(value))
        requests: list[bytes] = [
            b"tuple-put %b %d%b\n%b" % (word, len(data), options, data)
            for word, data in zip(protocol.key_words(keys), values)]
        lines: list[Line] = await self._write_many(keys, requests, deadline_after(timeout))
        return [line["version"] for line in lines[len(lines) - len(requests):]]

    async def remove_many(self, keys: Iterable[Data], *, timeout: float | None = TIMEOUT) -> int:
        """Removes tuples, and returns how many of them existed. Like `put_many`, it is not atomic."""
        if isinstance(keys, (str, bytes)):
            raise TypeError("keys is a single key: pass a list of keys, or call remove")
        names: list[Data] = list(keys)
        requests: list[bytes] = [b"tuple-remove %b\n" % word for word in protocol.key_words(names)]
        for index in self._find_held(names):
            self._held.forget(protocol.to_text(names[index]))
        return sum(line["found"] for line in await self._write_many(names, requests, deadline_after(timeout)))

    async def watch(
        self, prefix: Data = "", *, timeout: float | None = TIMEOUT
    ) -> AsyncStream[Change[bytes]]:
        """Returns the present tuples below a prefix, and then their changes."""
        return await self._stream(feeds.tuple_watch(prefix, for_mirror=False), timeout)

    async def mirror(self, prefix: Data = "", *, timeout: float | None = TIMEOUT) -> Mirror:
        """Returns a mapping of the tuples below a prefix, which follows their changes."""
        watch: feeds.Watch[bytes] = feeds.tuple_watch(prefix, for_mirror=True)
        stream: AsyncStream[Change[bytes]] = await self._stream(watch, timeout)
        # It comes first, so that it ends the follower if an exception interrupts this call.
        mirror: Mirror = Mirror(stream, watch, self._is_doubtful)
        self.follow(stream, lambda _: None)
        return mirror

    # Presence.

    def presence(self, room: str) -> AsyncPresence:
        """Returns the presence list of a room, whose name may be any text."""
        return AsyncPresence(self, room)

    async def watch_presence(self, *, timeout: float | None = TIMEOUT) -> AsyncStream[PresenceChange]:
        """Returns "joined" for each user of every room, and then all changes."""
        return await self._stream(PresenceFeed(None), timeout)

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
        """Returns the names of the members that own a key, among those that offer a role.

        During a partition, each side names its own members. To guard a cron job, use `grapevine owner`.
        """
        request: bytes = protocol.request("owner", key, str(count), *[role] if role else [])
        return list((await self._ask(request, timeout, is_long=True))[-1]["owners"])

    # The background.

    def follow(
        self, stream: AsyncStream[Event], function: Callable[[Event], object], *, in_forks: bool = True
    ) -> None:
        """Calls a function for each event, in the background. Exceptions are logged.

        Each fork of this process calls it too, unless `in_forks` is false.
        """
        self._resume()
        self._followers.add(Follower(stream, function, in_forks))

    def _is_doubtful(self) -> bool:
        was_paused: bool = self._link.runner.is_paused()
        self._resume()
        return was_paused or self._link.is_closed or bool(self._keeper.doubt)

    def _resume(self) -> None:
        """Continues in a new process or event loop. Servers that fork in C call no hook of Python."""
        if self._pid == os.getpid():
            if not self._link.is_closed:
                self._link.runner.resume()
            return
        self._pid = os.getpid()
        self._link.reset()
        self._held, self._roles = HeldTuples(self._link), self._new_roles()
        if self._process:
            self._process.did_fork()
        for stream in list(self._streams):
            stream._interrupt(is_fork=True)
        self._keeper = Keeper(self._link, self._held, self._process, self._keeper.doubt)
        self._followers.did_fork()
        if not self._link.is_closed:
            self._link.runner.spawn(self._keeper.run)

    async def _open(self, deadline: float) -> "AsyncNode":
        link, process, keeper = self._link, self._process, self._keeper

        def while_starting(error: OSError) -> None:
            if process:
                process.check_start()
            elif not keeper.doubt:
                keeper.doubt = link.describe(error)
                log.warning("%s; waiting", keeper.doubt)

        link.while_away = while_starting
        try:
            await link.ask([b"health\n"], deadline, None)
        except BaseException:
            await self.close(timeout=CHECK_TIMEOUT)
            raise
        link.while_away, keeper.doubt = lambda _: process.restart() if process else None, ""
        link.runner.spawn(keeper.run)
        return self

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

    async def _write_many(self, keys: list[Data], requests: list[bytes], deadline: float) -> list[Line]:
        """Pipelines writes, and returns their answers after those of the writes that have ended holds."""
        lines: list[Line] = []
        refusal: Error | None = None
        try:
            # A hold must end on its own connection, or the tuple would return after a restart of the agent.
            for index in self._find_held(keys):
                try:
                    timeout: float = deadline - monotonic()
                    lines.append(await self._write(keys[index], requests[index], None, timeout))
                except (Unavailable, Unconfirmed):
                    raise
                except Error as error:
                    refusal = refusal or error
            answers: list[Answer] = await self._link.ask(requests, deadline, self._link.short, is_write=True)
        except Unavailable as error:
            if lines:
                raise Unconfirmed(f"only {len(lines)} of {len(requests)} were sent: {error}") from None
            raise
        if refusal:
            raise refusal
        return lines + [answer[-1] for answer in answers]

    def _find_held(self, keys: list[Data]) -> list[int]:
        """Returns the positions of the keys that this process holds as ephemeral tuples."""
        self._resume()
        held: set[str] = self._held.keys()
        return [index for index, key in enumerate(keys) if protocol.to_text(key) in held] if held else []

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
    node: AsyncNode = AsyncNode(runner, name or os.environ.get("GRAPEVINE_AGENT", ""), None)
    return await node._open(deadline_after(timeout))


async def start(
    runner: Runner, program: str | os.PathLike[str] | None, timeout: float | None, options: dict[str, object]
) -> AsyncNode:
    # Its imports would double the time of `import grapevine`.
    from . import _options, _process, _shared

    deadline: float = deadline_after(timeout)
    process: AgentProcess = (
        _shared.SharedAgent(program, options, runner) if _options.address(options)[1]
        else _process.AgentProcess(program, options, os.getcwd()))
    await process.begin(runner, deadline)
    node: AsyncNode = await AsyncNode(runner, process.path, process)._open(deadline)
    process.did_start()
    return node


def _continue_in_fork() -> None:
    # An asyncio node continues at its next use, when the fork has an event loop.
    for node in list(_nodes):
        if isinstance(node._link.runner, BlockingRunner):
            node._resume()


os.register_at_fork(after_in_child=_continue_in_fork)
