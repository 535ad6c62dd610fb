"""Messages, tuples and members of a Grapevine cluster, through an agent on this machine.

`start` and `connect` return a `Node`. `grapevine.aio` has the same calls for asyncio. See Docs/python.md.
"""

import functools
import os
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec

from . import _node
from ._feeds import Change, Event
from ._node import TIMEOUT, AsyncNode
from ._protocol import (
    ConditionFailed, Entry, Error, Loss, Member, Message, Question, Unavailable, Unconfirmed)
from ._runner import BlockingRunner, Result, finish
from ._streams import AsyncStream, Mirror

__all__ = [
    "Change", "ConditionFailed", "Entry", "Error", "Loss", "Member", "Message", "Mirror", "Node", "Question",
    "Stream", "Unavailable", "Unconfirmed", "connect", "start",
]

_Arguments = ParamSpec("_Arguments")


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
        return self.next()

    def __enter__(self) -> "Stream[Event]":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _call(
    method: Callable[Concatenate[AsyncNode, _Arguments], Coroutine[Any, Any, Result]]
) -> Callable[Concatenate["Node", _Arguments], Result]:
    @functools.wraps(method)
    def call(node: "Node", /, *arguments: _Arguments.args, **keywords: _Arguments.kwargs) -> Result:
        return finish(method(node._inner, *arguments, **keywords))

    return call


def _stream(
    method: Callable[Concatenate[AsyncNode, _Arguments], Coroutine[Any, Any, AsyncStream[Event]]]
) -> Callable[Concatenate["Node", _Arguments], Stream[Event]]:
    @functools.wraps(method)
    def call(node: "Node", /, *arguments: _Arguments.args, **keywords: _Arguments.kwargs) -> Stream[Event]:
        return Stream(finish(method(node._inner, *arguments, **keywords)))

    return call


class Node:
    """A program's access to its agent, for any thread and any fork.

    Times are in seconds, and a `timeout` of None waits for ever.
    """

    def __init__(self, inner: AsyncNode) -> None:
        self._inner: AsyncNode = inner

    broadcast = _call(AsyncNode.broadcast)
    send = _call(AsyncNode.send)
    listen = _stream(AsyncNode.listen)
    ask = _call(AsyncNode.ask)
    questions = _stream(AsyncNode.questions)
    answer = _call(AsyncNode.answer)
    get = _call(AsyncNode.get)
    entry = _call(AsyncNode.entry)
    entries = _call(AsyncNode.entries)
    put = _call(AsyncNode.put)
    remove = _call(AsyncNode.remove)
    watch = _stream(AsyncNode.watch)
    mirror = _call(AsyncNode.mirror)
    members = _call(AsyncNode.members)
    watch_members = _stream(AsyncNode.watch_members)
    owners = _call(AsyncNode.owners)
    close = _call(AsyncNode.close)

    @property
    def path(self) -> str:
        """The agent's control socket, for `connect` and for `--agent` of the commands."""
        return self._inner.path

    def follow(self, stream: Stream[Event], function: Callable[[Event], object]) -> None:
        """Calls a function for each event, on a thread and also in forks. Exceptions are logged."""
        self._inner.follow(stream._inner, function)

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
    """
    return Node(finish(_node.start(BlockingRunner(), program, timeout, options)))
