"""Turns the lines of endless answers into events, across connections. Nothing here does I/O."""

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Generic, TypeVar

from . import _protocol as protocol
from ._novelty import Novelty
from ._protocol import Data, Line, Loss, Message, Question

Event = TypeVar("Event")
Value = TypeVar("Value")


@dataclass(frozen=True)
class Change(Generic[Value]):
    """The new value of a key; None when the key is gone."""

    key: str
    value: Value | None


class Feed(Generic[Event]):
    """The state of a stream."""

    def __init__(self, request: bytes) -> None:
        self.events: deque[Event] = deque()
        # Whether the agent has accepted the request on the present connection.
        self.is_current: bool = False
        self._request: bytes = request

    def begin(self) -> bytes:
        """Returns the request for a new connection."""
        return self._request

    def prompt(self) -> bytes:
        """Returns the bytes to send when the reader waits."""
        return b""

    def take(self, line: Line) -> None:
        self.is_current = self.is_current or "end" in line

    def flush(self) -> None:
        """Handles the end of the lines that have arrived together."""

    def interrupt(self, is_fork: bool = False) -> None:
        """Handles the end of the connection."""
        self.is_current = False


class Listener(Feed[Message | Loss]):
    def __init__(self, topics: tuple[Data, ...], history: bool, is_alone: bool) -> None:
        super().__init__(protocol.words("listen", *[b"topic=" + protocol.to_bytes(name) for name in topics]))
        self._novelty: Novelty = Novelty(history, is_alone)
        self._position: str | None = "start" if history else None
        self._has_begun: bool = False
        # The longest position must fit too.
        protocol.words(b"x" * len(self._request + b" from=0123456789abcdef:%d" % 2**63))

    def begin(self) -> bytes:
        return b"%b from=%b\n" % (self._request, (self._position or "now").encode())

    def take(self, line: Line) -> None:
        event: str | None = line.get("event")
        if event in ("delivery", "direct"):
            is_repeated: bool | None = "repeated" in line if event == "direct" else self._novelty.judge(line)
            if is_repeated is not None:
                # It saves a call of Python code.
                message: Message = tuple.__new__(Message, (
                    line.get("topic", ""), protocol.payload(line), protocol.sender(line), event == "direct",
                    "history" in line, is_repeated))
                # No call ends between these two effects, so no signal handler separates them.
                self._position = line.get("position", self._position)
                return self.events.append(message)
        else:
            self._novelty.note(line)
        if event == "missed":
            self.events.append(Loss("unread", f"{line['count']} messages were not read in time"))
        elif event == "gap":
            # Messages from before `listen` are no loss.
            if self._position or line["reason"] not in ("earlier", "restart"):
                self.events.append(Loss(line["reason"], line["text"]))
        elif "end" in line:
            if self._has_begun and not self._position:
                self.events.append(Loss("earlier", "messages may have come before this connection"))
            self.is_current = self._has_begun = True
        self._position = line.get("position", self._position)

    def interrupt(self, is_fork: bool = False) -> None:
        if is_fork:
            # The parent may have been handling a message.
            self._position = None
            self.events.clear()
            self._novelty.did_fork()
        elif self.is_current:
            self.events.append(Loss("disconnected", "the agent has disconnected"))
        self.is_current = False


class Watch(Feed[Change[Value]]):
    """Keeps a map. After a new connection, it reports the differences. A quiet watch reports nothing."""

    def __init__(
        self, request: bytes, read: Callable[[Line], tuple[str, Value | None] | None], is_quiet: bool = False
    ) -> None:
        super().__init__(request)
        self.state: dict[str, Value] = {}
        self._read: Callable[[Line], tuple[str, Value | None] | None] = read
        self._is_quiet: bool = is_quiet
        self._arriving: dict[str, Value] = {}

    def begin(self) -> bytes:
        self._arriving = {}
        return self._request

    def take(self, line: Line) -> None:
        # The first part of a joining agent's answer may be partial. A line `ready` then follows.
        if line.get("ready", "end" in line):
            old, new = self.state, self._arriving
            if not self._is_quiet:
                self.events += [Change(key, value) for key, value in new.items() if old.get(key) != value]
                self.events += [Change(key, None) for key in old if key not in new]
            self.state, self.is_current = new, True
        elif pair := self._read(line):
            key, value = pair
            if self.is_current and not self._is_quiet and self._arriving.get(key) != value:
                self.events.append(Change(key, value))
            if value is not None:
                self._arriving[key] = value
            elif key in self._arriving:
                del self._arriving[key]


def tuple_watch(prefix: Data, for_mirror: bool) -> Watch[bytes]:
    """Returns a watch of tuples. The watch of a mirror is quiet, and its keys lack the prefix."""
    start: bytes = protocol.to_bytes(prefix) if for_mirror else b""
    count: int = len(start)
    # Otherwise the prefix may end within a character, and must be removed from the bytes.
    is_ascii: bool = start.isascii()

    def read(line: Line) -> tuple[str, bytes | None] | None:
        if "version" not in line:
            return None
        key: str = protocol.key(line)
        rest: str = key[count:] if is_ascii else protocol.to_text(protocol.to_bytes(key)[count:])
        return rest, protocol.value(line)

    return Watch(protocol.request("tuple-watch", "prefix", prefix), read, is_quiet=for_mirror)


def member_change(line: Line) -> tuple[str, protocol.Member | None] | None:
    return (line["id"], protocol.member(line)) if "status" in line else None


class Questions(Feed[Question]):
    """Requests one question at a time, so that a busy reader leaves the others to idle readers."""

    def __init__(self) -> None:
        super().__init__(b"keep-open\n")
        self._is_waiting: bool = False

    def prompt(self) -> bytes:
        was_waiting, self._is_waiting = self._is_waiting, True
        return b"" if was_waiting else b"question\n"

    def take(self, line: Line) -> None:
        self.is_current, self._is_waiting = True, False
        if "question" in line:
            self.events.append(Question(protocol.payload(line), protocol.sender(line), line["question"]))

    def interrupt(self, is_fork: bool = False) -> None:
        self.is_current = False
        if is_fork:
            self.events.clear()


class Notices(Feed[Line]):
    """The agent's warnings. An empty line wakes the reader when the agent has disconnected."""

    def __init__(self) -> None:
        super().__init__(b"events warning\n")

    def take(self, line: Line) -> None:
        super().take(line)
        self.events.append(line)

    def interrupt(self, is_fork: bool = False) -> None:
        if self.is_current:
            self.events.append({})
        self.is_current = False
