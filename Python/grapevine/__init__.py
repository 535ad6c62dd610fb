"""Messages, tuples and members of a Grapevine cluster, through an agent on this machine.

`start` and `connect` return a `Node`. `grapevine.aio` has the same calls for asyncio. See Docs/python.md.
"""

import os
from collections.abc import Callable, Iterable, Mapping
from typing import Generic, Literal

from . import _node
from ._blocking import BlockingRunner, finish
from ._channel import HandlerFailed, HostLost, NobodyServes, Refused, Request, RequestError, TimedOut
from ._feeds import Change, Event
from ._node import AsyncNode
from ._presence import AsyncConnection, AsyncPresence, Metadata, PresenceChange
from ._protocol import (
    ConditionFailed, Data, Entry, Error, Incomplete, Key, Loss, Member, Message, Question, Truncated,
    Unavailable, Unconfirmed)
from ._roles import EXIT_TIMEOUT, AsyncServer, Handler
from ._runner import TIMEOUT
from ._streams import AsyncStream, Mirror

__all__ = [
    "Change", "ConditionFailed", "Connection", "Entry", "Error", "HandlerFailed", "HostLost", "Incomplete",
    "Loss", "Member", "Message", "Mirror", "NobodyServes", "Node", "Presence", "PresenceChange", "Question",
    "Refused", "Request", "RequestError", "Server", "Stream", "TimedOut", "Truncated", "Unavailable",
    "Unconfirmed", "connect", "start",
]

__version__: str = "0.10.0"


class Stream(Generic[Event]):
    """Events for one reader. A timeout loses none."""

    def __init__(self, inner: AsyncStream[Event]) -> None:
        self._inner: AsyncStream[Event] = inner

    def next(self, timeout: float | None = None) -> Event:
        """Returns the next event. Raises TimeoutError, and StopIteration once the stream is closed."""
        try:
            return finish(self._inner.next(timeout))
        except StopAsyncIteration:
            raise StopIteration from None

    def close(self) -> None:
        """Ends the stream, also for a reader that waits."""
        self._inner.close()

    def __iter__(self) -> "Stream[Event]":
        return self

    def __next__(self) -> Event:
        inner: AsyncStream[Event] = self._inner
        if inner._feed.events and not inner._is_closed and not inner._link.is_closed:
            return inner._feed.events.popleft()
        return self.next()

    def __enter__(self) -> "Stream[Event]":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Connection:
    """One connection of a user to a room, such as a browser tab.

    It ends at `untrack`, at the end of a `with` block, once nothing refers to it, and with its process.
    In a fork, its methods do nothing.
    """

    def __init__(self, inner: AsyncConnection) -> None:
        self._inner: AsyncConnection = inner

    def update(self, metadata: Mapping[str, str], *, timeout: float | None = TIMEOUT) -> None:
        """Replaces the metadata of this connection. After `untrack`, it does nothing."""
        finish(self._inner.update(metadata, timeout=timeout))

    def untrack(self, *, timeout: float | None = TIMEOUT) -> None:
        """Ends the connection. If the agent does not confirm that in time, it ends in the background."""
        finish(self._inner.untrack(timeout=timeout))

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: object) -> None:
        self.untrack()


class Presence:
    """The users who are online in a room, on all members."""

    def __init__(self, inner: AsyncPresence) -> None:
        self._inner: AsyncPresence = inner

    def track(
        self, user: str, metadata: Mapping[str, str] | None = None, *, timeout: float | None = TIMEOUT
    ) -> Connection:
        """Adds a connection of a user. Keep the result for as long as the user is connected."""
        return Connection(finish(self._inner.track(user, metadata, timeout=timeout)))

    def changes(self, *, timeout: float | None = TIMEOUT) -> Stream[PresenceChange]:
        """Returns "joined" for each user who is online, and then all changes."""
        return Stream(finish(self._inner.changes(timeout=timeout)))

    def list(self, *, timeout: float | None = TIMEOUT) -> dict[str, Metadata]:
        """Returns the users who are online, sorted by name, with the metadata of each connection."""
        return finish(self._inner.list(timeout=timeout))


class Server:
    """Serves a role in the background, in the process that has called `serve`."""

    def __init__(self, inner: AsyncServer) -> None:
        self._inner: AsyncServer = inner

    def close(self, *, timeout: float | None = EXIT_TIMEOUT) -> None:
        """Receives no further requests, and waits for the running ones. After the timeout, these fail."""
        finish(self._inner.close(timeout=timeout))

    def __enter__(self) -> "Server":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Node:
    """A program's access to its agent, for any thread and any fork.

    Times are in seconds, and a `timeout` of None waits for ever.
    """

    def __init__(self, inner: AsyncNode) -> None:
        self._inner: AsyncNode = inner

    def close(self, *, timeout: float | None = TIMEOUT) -> None:
        """Ends the streams and the ephemeral tuples, and a started agent that no other call shares.

        It first waits up to 10 s for running handlers of `serve`, and up to 5 s for running functions of
        `follow`. Both may still use the node.
        """
        finish(self._inner.close(timeout=timeout))

    def broadcast(
        self, topic: Data, message: Data, *more: Data,
        order: Literal["fifo", "causal", "none", "urgent"] = "fifo", timeout: float | None = TIMEOUT,
    ) -> None:
        """Sends messages to all members, including this one. An empty topic is none."""
        finish(self._inner.broadcast(topic, message, *more, order=order, timeout=timeout))

    def send(self, member: str, message: Data, *, timeout: float | None = TIMEOUT) -> None:
        """Sends a message to a member, by name or address, and waits for its agent's confirmation."""
        finish(self._inner.send(member, message, timeout=timeout))

    def listen(
        self, *topics: Data, history: bool = False, timeout: float | None = TIMEOUT
    ) -> Stream[Message | Loss]:
        """Returns the messages from now on. Without topics: direct ones, and those that the agent hears.

        With `history`, the earlier messages that the agent has or fetches come too.
        """
        return Stream(finish(self._inner.listen(*topics, history=history, timeout=timeout)))

    def ask(
        self, question: Data, *, to: str | Iterable[str] | None = None, tag: str | None = None,
        within: float = 5, partial: bool = False, timeout: float | None = TIMEOUT,
    ) -> list[tuple[str, bytes]]:
        """Asks all other members, or some, and returns the names and answers that come `within` a time.

        `tag` is KEY=VALUE, and only `to` can name this member. The timeout begins after `within`. Raises
        Incomplete if a member fails or does not reply in time, unless you pass `partial=True`. Raises
        Truncated if an answer was cut off.
        """
        return finish(
            self._inner.ask(question, to=to, tag=tag, within=within, partial=partial, timeout=timeout))

    def questions(self, *, timeout: float | None = TIMEOUT) -> Stream[Question]:
        """Returns the questions of other members. Each goes to one reader at this agent."""
        return Stream(finish(self._inner.questions(timeout=timeout)))

    def answer(self, question: Question, answer: Data, *, timeout: float | None = TIMEOUT) -> bool:
        """Answers a question. Returns False when its asker has stopped waiting."""
        return finish(self._inner.answer(question, answer, timeout=timeout))

    def request(self, role: str, data: Data, *, key: str | None = None, within: float = 30) -> bytes:
        """Sends a request to one host that serves a role, or to the owner of `key`, and returns the reply.

        The request runs at most once. Raises NobodyServes, Refused, TimedOut, HostLost or HandlerFailed,
        which are RequestErrors. While the agent restarts, the request waits for it `within` the same time.
        """
        return finish(self._inner.request(role, data, key=key, within=within))

    def serve(
        self, role: str, handler: Handler, *, limit: int = 16, timeout: float | None = TIMEOUT
    ) -> Server:
        """Serves a role in the background, and returns once the role is offered.

        The handler's result is the reply, and its exception reaches the caller as text. At most `limit`
        requests run at once: on threads, or with asyncio on the event loop. Serving continues after a
        restart of the agent, and ends when the result or the node is closed, or this process exits.
        Forks do not serve.
        """
        return Server(finish(self._inner.serve(role, handler, limit=limit, timeout=timeout)))

    def get(self, key: Data, *, timeout: float | None = TIMEOUT) -> bytes | None:
        """Returns the value of a key."""
        return finish(self._inner.get(key, timeout=timeout))

    def entry(self, key: Data, *, timeout: float | None = TIMEOUT) -> Entry | None:
        """Returns the tuple of a key, with its version."""
        return finish(self._inner.entry(key, timeout=timeout))

    def entries(self, prefix: Data = "", *, timeout: float | None = TIMEOUT) -> list[Entry]:
        """Returns the tuples below a prefix, in the order of their keys."""
        return finish(self._inner.entries(prefix, timeout=timeout))

    def put(
        self, key: Data, value: Data, *, ephemeral: bool = False, expires: float | None = None,
        renewed: float | None = None, if_absent: bool = False, if_version: str | None = None,
        timeout: float | None = TIMEOUT,
    ) -> str:
        """Writes a tuple, and returns its version.

        An ephemeral tuple ends with this process, and returns after a restart of the agent. `expires` ends
        a tuple after a time. `renewed` does too, but the agent extends the time for as long as it runs.
        A tuple has at most one of these three lifetimes, and one of the two conditions.
        """
        return finish(self._inner.put(
            key, value, ephemeral=ephemeral, expires=expires, renewed=renewed, if_absent=if_absent,
            if_version=if_version, timeout=timeout))

    def remove(
        self, key: Data, *, if_version: str | None = None, timeout: float | None = TIMEOUT
    ) -> bool:
        """Removes a tuple, and returns whether there was one."""
        return finish(self._inner.remove(key, if_version=if_version, timeout=timeout))

    def put_many(
        self, tuples: Mapping[Key, Data] | Iterable[tuple[Data, Data]], *, expires: float | None = None,
        renewed: float | None = None, timeout: float | None = TIMEOUT,
    ) -> list[str]:
        """Writes a mapping, or pairs of keys and values, and returns their versions in the same order.

        It is much faster than a loop over `put`. It is not atomic: if the agent refuses a tuple, it still
        writes the others, and the call raises Error. The timeout is for the whole call.
        """
        return finish(self._inner.put_many(tuples, expires=expires, renewed=renewed, timeout=timeout))

    def remove_many(self, keys: Iterable[Data], *, timeout: float | None = TIMEOUT) -> int:
        """Removes tuples, and returns how many of them existed. Like `put_many`, it is not atomic."""
        return finish(self._inner.remove_many(keys, timeout=timeout))

    def watch(
        self, prefix: Data = "", *, timeout: float | None = TIMEOUT
    ) -> Stream[Change[bytes]]:
        """Returns the present tuples below a prefix, and then their changes."""
        return Stream(finish(self._inner.watch(prefix, timeout=timeout)))

    def mirror(self, prefix: Data = "", *, timeout: float | None = TIMEOUT) -> Mirror:
        """Returns a mapping of the tuples below a prefix, which follows their changes."""
        return finish(self._inner.mirror(prefix, timeout=timeout))

    def presence(self, room: str) -> Presence:
        """Returns the presence list of a room, whose name may be any text."""
        return Presence(self._inner.presence(room))

    def watch_presence(self, *, timeout: float | None = TIMEOUT) -> Stream[PresenceChange]:
        """Returns "joined" for each user of every room, and then all changes."""
        return Stream(finish(self._inner.watch_presence(timeout=timeout)))

    def members(self, *, timeout: float | None = TIMEOUT) -> list[Member]:
        """Returns the living members."""
        return finish(self._inner.members(timeout=timeout))

    def watch_members(self, *, timeout: float | None = TIMEOUT) -> Stream[Change[Member]]:
        """Returns the living members by their ids, and then their changes."""
        return Stream(finish(self._inner.watch_members(timeout=timeout)))

    def owners(
        self, key: str, *, role: str | None = None, count: int = 1, timeout: float | None = TIMEOUT
    ) -> list[str]:
        """Returns the names of the members that own a key, among those that offer a role.

        During a partition, each side names its own members. To guard a cron job, use `grapevine owner`.
        """
        return finish(self._inner.owners(key, role=role, count=count, timeout=timeout))

    @property
    def path(self) -> str:
        """The agent's control socket, for `connect` and for `--agent` of the commands."""
        return self._inner.path

    def follow(
        self, stream: Stream[Event], function: Callable[[Event], object], *, in_forks: bool = True
    ) -> None:
        """Calls a function for each event, on a thread. Exceptions are logged.

        Each fork of this process calls it too, unless `in_forks` is false.
        """
        self._inner.follow(stream._inner, function, in_forks=in_forks)

    def __enter__(self) -> "Node":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def connect(agent: str | int | os.PathLike[str] | None = None, *, timeout: float | None = TIMEOUT) -> Node:
    """Waits until a running agent is ready.

    `agent` is its socket or its port. The default is the variable GRAPEVINE_AGENT, or else the only agent.
    """
    return Node(finish(_node.connect(BlockingRunner(), agent, timeout)))


def start(
    *, program: str | os.PathLike[str] | None = None, timeout: float | None = TIMEOUT, **options: object
) -> Node:
    """Starts an agent for this program and its forks, and waits until it is ready.

    Keywords are the options of `grapevine agent`, such as `join=["10.0.0.4:7946"]`, `tag={"role": "web"}` or
    `compress=True`. `program` is the path of the command.

    Calls of one user with the same fixed port share one agent, until the last one has ended. They may differ
    in `join`, `tag`, `topic` and `log_level`, for which the newest call takes effect. A call whose command
    has a higher version upgrades the agent.
    """
    return Node(finish(_node.start(BlockingRunner(), program, timeout, options)))
