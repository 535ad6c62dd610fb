"""Ephemeral tuples: the connection with which they end, and their return after a restart of the agent."""

from . import _protocol as protocol
from ._connection import Connection
from ._link import Link, exchange, is_premature, log
from ._protocol import Answer, Entry, Line, Unconfirmed
from ._runner import Gate


class HeldTuples:
    def __init__(self, link: Link) -> None:
        self._link: Link = link
        self._gate: Gate = link.runner.gate(1)
        self._connection: Connection | None = None
        # The values to write again. None marks a key whose write may have been done, and is not repeated.
        self._values: dict[str, bytes | None] = {}
        # The keys that the present connection has not written yet.
        self._missing: set[str] = set()

    def __contains__(self, key: str) -> bool:
        return key in self._values

    def forget(self, key: str) -> None:
        """Keeps a key from being written again, even if its removal cannot reach the agent."""
        if key in self._values:
            self._values[key] = None

    async def write(self, key: str, request: bytes, held: bytes | None, deadline: float) -> Line:
        """Sends a write or a removal, after all earlier ones. `held` is the value if it is ephemeral."""

        async def step() -> Line:
            connection: Connection = await self._restored(deadline)
            before: bytes | None = self._values.get(key)
            was_known: bool = key in self._values
            self._values[key] = None
            try:
                answer: Answer = (await self._exchange(connection, [request], deadline, True))[0]
                last: Line = protocol.checked(answer)
            except (OSError, protocol.Error) as error:
                if isinstance(error, Unconfirmed) or getattr(error, "reason", None) == "store":
                    raise
                # Nothing was written.
                self._values[key] = before
                if not was_known:
                    del self._values[key]
                raise
            self._values[key] = held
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
            if not isinstance(error, TimeoutError):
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
            self._values = {key: value for key, value in self._values.items() if value is not None}
            self._connection, self._missing = new, set(self._values)
        connection: Connection = self._connection
        while self._missing:
            keys: list[str] = list(self._missing)
            reads: list[bytes] = [protocol.request("tuple-get", key) for key in keys]
            writes: dict[str, bytes] = {}
            for key, answer in zip(keys, await self._exchange(connection, reads, deadline, False)):
                present: Entry | None = protocol.entry(answer[0]) if len(answer) > 1 else None
                value: bytes | None = self._values.get(key)
                # A killed agent's tuple stays until its failure is detected.
                if value is not None and (not present or present.is_ephemeral and present.value == value):
                    condition: str = f"if-version={present.version}" if present else "if-absent"
                    writes[key] = protocol.put(key, value, "ephemeral", condition, "no-wait")
                    continue
                if value is not None:
                    log.warning("another writer has replaced the tuple %r, so it is not written again", key)
                self._values.pop(key, None)
                self._missing.remove(key)
            answers: list[Answer] = await self._exchange(connection, list(writes.values()), deadline, False)
            for key, (last,) in zip(writes, answers):
                if last.get("reason") != "condition":
                    self._missing.remove(key)
                    if "error" in last:
                        log.error("the tuple %r cannot be written again: %s", key, last["error"])
        return connection
