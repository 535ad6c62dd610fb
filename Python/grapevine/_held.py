"""Ephemeral tuples: the connection with which they end, and their return after a restart of the agent."""

import itertools
from typing import NamedTuple

from . import _protocol as protocol
from ._connection import Connection, Silent
from ._link import Link, exchange, is_premature, log
from ._protocol import Answer, Entry, Line, Unconfirmed
from ._runner import Gate

# Tuples that are written again at once. Chosen here: a timeout discards little work.
_BATCH: int = 256


class _Held(NamedTuple):
    # The last confirmed value. None for a key that is not written again.
    value: bytes | None
    # The run of the agent that has written it; empty after a write without an answer.
    writer: str = ""

    def is_still(self, present: Entry) -> bool:
        """Whether no other writer has replaced it. A killed agent's tuple stays for some seconds."""
        return present.is_ephemeral and present.value == self.value and present.version.endswith(self.writer)


def _writer(confirmation: Line) -> str:
    return str(confirmation.get("version", "")).partition("@")[2]


class HeldTuples:
    def __init__(self, link: Link) -> None:
        self._link: Link = link
        self._gate: Gate = link.runner.gate(1)
        self._connection: Connection | None = None
        self._values: dict[str, _Held] = {}
        # The keys that the present connection has not written yet.
        self._missing: set[str] = set()

    def __contains__(self, key: str) -> bool:
        return key in self._values

    def forget(self, key: str) -> None:
        """Keeps a key from being written again, even if its removal cannot reach the agent."""
        if key in self._values:
            self._values[key] = _Held(None)

    async def write(self, key: str, request: bytes, held: bytes | None, deadline: float) -> Line:
        """Sends a write or a removal, after all earlier ones. `held` is the value if it is ephemeral."""

        async def step() -> Line:
            connection: Connection = await self._restored(deadline)
            before: _Held | None = self._values.get(key)
            # Without an answer, this write is not repeated, and only a confirmed value returns.
            self._values[key] = _Held(before.value if before and held is not None else None)
            try:
                answer: Answer = (await self._exchange(connection, [request], deadline, True))[0]
                last: Line = protocol.checked(answer)
            except (OSError, protocol.Error) as error:
                if isinstance(error, (Unconfirmed, TimeoutError)) or getattr(error, "reason", "") == "store":
                    raise
                # Nothing was written.
                self._values[key] = before or _Held(None)
                if not before:
                    del self._values[key]
                raise
            self._values[key] = _Held(held, _writer(last))
            if held is None:
                del self._values[key]
            return last

        await self._link.enter(self._gate, deadline)
        try:
            return await self._link.retry(step, deadline)
        finally:
            self._gate.leave()

    async def restore(self, deadline: float) -> None:
        """Checks the connection, and writes the tuples again if it is a new one."""

        async def step() -> None:
            await self._exchange(await self._restored(deadline), [b"health\n"], deadline, False)

        if self._values:
            await self._link.enter(self._gate, deadline)
            try:
                await self._link.retry(step, deadline)
            finally:
                self._gate.leave()

    async def _exchange(
        self, connection: Connection, requests: list[bytes], deadline: float, is_write: bool
    ) -> list[Answer]:
        try:
            answers: list[Answer] = await exchange(connection, requests, deadline, is_write)
        except OSError as error:
            # After a timeout the connection stays, and with it the tuples.
            if not isinstance(error, (Silent, TimeoutError)):
                connection.close()
                self._connection = None
            raise
        if any(map(is_premature, answers)):
            raise ConnectionError("it is leaving")
        return answers

    async def _restored(self, deadline: float) -> Connection:
        """Returns the connection, once it holds all tuples that no other writer has replaced."""
        if not self._connection:
            new: Connection = await self._link.open(deadline)
            self._link.require_keep_open("ephemeral tuples")
            self._values = {key: held for key, held in self._values.items() if held.value is not None}
            self._connection, self._missing = new, set(self._values)
        connection: Connection = self._connection
        while self._missing:
            keys: list[str] = list(itertools.islice(self._missing, _BATCH))
            reads: list[bytes] = [protocol.request("tuple-get", key) for key in keys]
            writes: dict[str, bytes] = {}
            for key, answer in zip(keys, await self._exchange(connection, reads, deadline, False)):
                present: Entry | None = protocol.entry(answer[0]) if len(answer) > 1 else None
                value: bytes | None = self._values[key].value
                if value is not None and (not present or self._values[key].is_still(present)):
                    condition: str = f"if-version={present.version}" if present else "if-absent"
                    writes[key] = protocol.put(key, value, "ephemeral", condition, "no-wait")
                    continue
                if value is not None:
                    log.warning("another writer has replaced the tuple %r, so it is not written again", key)
                self._values.pop(key, None)
                self._missing.remove(key)
            writers: dict[str, str] = {key: self._values[key].writer for key in writes}
            self._values |= {key: _Held(self._values[key].value) for key in writes}
            answers: list[Answer] = await self._exchange(connection, list(writes.values()), deadline, False)
            for key, (last,) in zip(writes, answers):
                self._values[key] = _Held(self._values[key].value, _writer(last) or writers[key])
                if last.get("reason") != "condition":
                    self._missing.remove(key)
                    if "error" in last:
                        log.error("the tuple %r cannot be written again: %s", key, last["error"])
        return connection
