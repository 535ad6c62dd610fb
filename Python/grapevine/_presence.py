"""Who is online in a room. Each connection is one ephemeral tuple, in the format of Docs/presence.md."""

import itertools
import os
import re
import time
from collections.abc import Mapping
from typing import TYPE_CHECKING, Literal, NamedTuple

from . import _protocol as protocol
from ._feeds import Feed
from ._held import HeldTuples
from ._protocol import Error, Line
from ._runner import TIMEOUT, deadline_after
from ._streams import AsyncStream

if TYPE_CHECKING:
    from ._node import AsyncNode

# The metadata of each connection of a user, oldest connection first.
Metadata = list[dict[str, str]]
# A room and a user.
_Place = tuple[str, str]

_PREFIX: str = "presence/"
_LENGTH: re.Pattern[bytes] = re.compile(rb"([0-9]{1,9}):")


class PresenceChange(NamedTuple):
    """A user has come online, has different connections or metadata, or has ended the last connection.

    `metadata` has an element for each connection. For "left", it is that of the user's previous change.
    """

    kind: Literal["joined", "updated", "left"]
    room: str
    user: str
    metadata: Metadata


def _utf8(text: str) -> bytes:
    if not isinstance(text, str):
        raise TypeError(f"rooms, users and metadata must be text, not {type(text).__name__}")
    return text.encode()


def _prefix(room: str) -> str:
    """Returns the start of a room's keys. It holds the 64-bit FNV-1a hash of the name."""
    digest: int = 0xcbf29ce484222325
    for byte in _utf8(room):
        digest = (digest ^ byte) * 0x100000001b3 & 0xffffffffffffffff
    return f"{_PREFIX}{digest:016x}/"


def _encode(room: str, user: str, metadata: Mapping[str, str]) -> bytes:
    pairs: list[tuple[bytes, bytes]] = sorted((_utf8(key), _utf8(text)) for key, text in metadata.items())
    fields: list[bytes] = [_utf8(room), _utf8(user), *itertools.chain.from_iterable(pairs)]
    return b"".join([b"%d:%b," % (len(field), field) for field in fields])


def _decode(value: bytes) -> tuple[_Place, dict[str, str]] | None:
    """Returns None for a malformed value."""
    fields: list[str] = []
    position: int = 0
    while length := _LENGTH.match(value, position):
        start: int = length.end()
        position = start + int(length[1]) + 1
        if value[position - 1:position] != b",":
            return None
        try:
            fields.append(value[start:position - 1].decode())
        except UnicodeDecodeError:
            return None
    if position != len(value) or not fields or len(fields) % 2:
        return None
    return (fields[0], fields[1]), dict(zip(fields[2::2], fields[3::2]))


class PresenceFeed(Feed[PresenceChange]):
    """Groups the tuples of one room, or of all rooms, by user, and reports the users that differ."""

    def __init__(self, room: str | None) -> None:
        prefix: str = _PREFIX if room is None else _prefix(room)
        super().__init__(protocol.request("tuple-watch", "prefix", prefix))
        self._room: str | None = room
        # The tuples that the agent has sent since the stream last connected.
        self._connections: dict[_Place, dict[str, dict[str, str]]] = {}
        self._places: dict[str, _Place] = {}
        # What the events so far add up to, and the users who may differ from that, in order.
        self._reported: dict[_Place, Metadata] = {}
        self._changed: dict[_Place, None] = {}

    def begin(self) -> bytes:
        self._connections, self._places, self._changed = {}, {}, dict.fromkeys(self._reported)
        return self._request

    def take(self, line: Line) -> None:
        # The first part of a joining agent's answer may be partial. A line `ready` then follows.
        if line.get("ready", "end" in line):
            self.is_current = True
        elif "version" in line:
            self._set(protocol.key(line), protocol.value(line))

    def flush(self) -> None:
        # Comparing after all received lines avoids a false leave between two overlapping connections.
        if not self.is_current:
            return
        for place in self._changed:
            before: Metadata = self._reported.get(place, [])
            after: Metadata = [data for _, data in sorted(self._connections.get(place, {}).items())]
            if after == before:
                continue
            self.events.append(PresenceChange(
                "left" if not after else "updated" if before else "joined", *place,
                [data.copy() for data in after or before]))
            if after:
                self._reported[place] = after
            else:
                del self._reported[place]
        self._changed = {}

    def _set(self, key: str, value: bytes | None) -> None:
        if place := self._places.pop(key, None):
            self._changed[place] = None
            del self._connections[place][key]
            if not self._connections[place]:
                del self._connections[place]
        if value and (decoded := _decode(value)) and self._room in (None, decoded[0][0]):
            place, metadata = decoded
            self._changed[place], self._places[key] = None, place
            self._connections.setdefault(place, {})[key] = metadata


class AsyncConnection:
    """One connection of a user to a room, such as a browser tab.

    It ends at `untrack`, at the end of a `with` block, once nothing refers to it, and with its process.
    In a fork, its methods do nothing.
    """

    def __init__(self, node: "AsyncNode", key: str, room: str, user: str) -> None:
        self._node: AsyncNode = node
        self._held: HeldTuples = node._held
        self._key: str = key
        self._room: str = room
        self._user: str = user
        self._has_ended: bool = False

    def __del__(self) -> None:
        if not getattr(self, "_has_ended", True):
            self._held.abandon(self._key)

    async def update(self, metadata: Mapping[str, str], *, timeout: float | None = TIMEOUT) -> None:
        """Replaces the metadata of this connection. After `untrack`, it does nothing."""
        value: bytes = _encode(self._room, self._user, metadata)
        if not self._is_open():
            return
        request: bytes = protocol.put(self._key, value, "ephemeral", "no-wait")
        try:
            await self._held.write(self._key, request, value, deadline_after(timeout))
        finally:
            # The removal of another thread may have overtaken this write.
            if self._has_ended:
                self._held.abandon(self._key)

    async def untrack(self, *, timeout: float | None = TIMEOUT) -> None:
        """Ends the connection. If the agent does not confirm that in time, it ends in the background."""
        if not self._is_open():
            return
        request: bytes = protocol.request("tuple-remove", self._key, "no-wait")
        try:
            self._has_ended = True
            self._held.forget(self._key)
            await self._held.write(self._key, request, None, deadline_after(timeout))
        except BaseException as error:
            self._held.abandon(self._key)
            if not isinstance(error, Error):
                raise

    async def __aenter__(self) -> "AsyncConnection":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.untrack()

    def _is_open(self) -> bool:
        self._node._resume()
        # A fork has held tuples of its own.
        return not self._has_ended and self._held is self._node._held


class AsyncPresence:
    """The users who are online in a room, on all members."""

    def __init__(self, node: "AsyncNode", room: str) -> None:
        self._node: AsyncNode = node
        self._room: str = room
        self._prefix: str = _prefix(room)

    async def track(
        self, user: str, metadata: Mapping[str, str] | None = None, *, timeout: float | None = TIMEOUT
    ) -> AsyncConnection:
        """Adds a connection of a user. Keep the result for as long as the user is connected."""
        self._node._resume()
        key: str = f"{self._prefix}{time.time_ns() // 1000:016x}{os.urandom(8).hex()}"
        connection: AsyncConnection = AsyncConnection(self._node, key, self._room, user)
        try:
            await connection.update(metadata or {}, timeout=timeout)
        except BaseException:
            # The write may have been applied, and the traceback may keep the connection alive for long.
            connection._held.abandon(key)
            raise
        return connection

    async def changes(self, *, timeout: float | None = TIMEOUT) -> AsyncStream[PresenceChange]:
        """Returns "joined" for each user who is online, and then all changes."""
        return await self._node._stream(PresenceFeed(self._room), timeout)

    async def list(self, *, timeout: float | None = TIMEOUT) -> dict[str, Metadata]:
        """Returns the users who are online, sorted by name, with the metadata of each connection."""
        users: dict[str, Metadata] = {}
        for entry in await self._node.entries(self._prefix, timeout=timeout):
            if (decoded := _decode(entry.value)) and decoded[0][0] == self._room:
                users.setdefault(decoded[0][1], []).append(decoded[1])
        return dict(sorted(users.items()))
