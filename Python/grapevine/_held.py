"""Ephemeral tuples: the connection with which they end, and their return after a restart of the agent."""

import contextlib
import itertools
import math
import os
from collections import deque
from dataclasses import dataclass

from . import _protocol as protocol
from ._connection import Silent
from ._gate import Gate
from ._ledger import Ledger
from ._link import Link, check_unsent, is_premature, log
from ._protocol import Line
from ._runner import deadline_after

# Tuples that are written again at once. Chosen here: a lost connection leaves few versions unknown.
_BATCH: int = 256
# Seconds between two reads of reports, so that not each answer wakes their reader. Chosen here.
_READER_PAUSE: float = 0.005


@dataclass
class _Write:
    key: str
    request: bytes
    # None unless the tuple is to be held afterwards.
    value: bytes | None
    answer: Line
    # False once its caller has stopped waiting.
    is_wanted: bool = True


class HeldTuples:
    def __init__(self, link: Link) -> None:
        self._link: Link = link
        self._gate: Gate = Gate(link.runner, 1)
        self._ledger: Ledger[_Write] | None = None
        self._process: int = os.getpid()
        # The last confirmed values. None for a key that is not written again.
        self._values: dict[str, bytes | None] = {}
        # Their versions, unless a later write has got no answer.
        self._versions: dict[str, str] = {}
        # The keys that the present connection has not written yet.
        self._missing: set[str] = set()
        # The writes of calls, also of interrupted ones, which a later write of the key must not pass.
        self._begun: dict[int, _Write] = {}
        # Keys that `restore` removes.
        self._abandoned: deque[str] = deque()

    @property
    def _pending(self) -> deque[_Write]:
        return ledger.pending if (ledger := self._ledger) else deque()

    @property
    def _writes(self) -> list[_Write]:
        return [*self._begun.copy().values(), *self._pending.copy()]

    def __contains__(self, key: str) -> bool:
        return any(write.key == key for write in self._writes) or key in self._values

    def keys(self) -> set[str]:
        """Returns all keys for which `in` is true."""
        return {*[write.key for write in self._writes], *self._values.copy()}

    @property
    def is_empty(self) -> bool:
        return not self._values and not self._pending

    def forget(self, key: str) -> None:
        """Keeps a key from being written again, even if its removal cannot reach the agent."""
        for write in self._pending.copy():
            if write.key == key:
                write.value = None
        if key in self._values:
            self._values[key] = None

    def abandon(self, key: str) -> None:
        """Has the next `restore` remove a tuple. It takes no lock, so a finalizer may call it."""
        self._abandoned.append(key)

    async def write(self, key: str, request: bytes, held: bytes | None, deadline: float) -> Line:
        """Sends a write or a removal, after all earlier ones. `held` is the value if it is ephemeral."""
        write = _Write(key, request, held, {})

        async def run() -> None:
            self._begun[id(write)] = write
            try:
                await self._run([write], deadline)
            finally:
                del self._begun[id(write)]

        try:
            # A signal handler that writes would wait at the gate for the write that it has interrupted.
            await self._link.runner.shelter(run, deadline)
        finally:
            write.is_wanted = False
        return protocol.checked([write.answer])

    async def restore(self, deadline: float) -> None:
        """Writes the tuples again if the connection was lost, and removes the abandoned tuples."""
        await self._remove_abandoned(deadline)
        if not self.is_empty:
            await self._run([], deadline)

    async def _remove_abandoned(self, deadline: float) -> None:
        """Each key stays in the queue until the agent has confirmed its removal, or it is no longer held."""
        count: int = len(self._abandoned)
        held: set[str] = self.keys() if count else set()
        for key in self._abandoned.copy():
            self.forget(key)
        for start in range(0, count, _BATCH):
            keys: list[str] = [self._abandoned[index] for index in range(min(_BATCH, count - start))]
            writes: list[_Write] = [
                _Write(key, protocol.request("tuple-remove", key, "no-wait"), None, {})
                for key in keys if key in held]
            if writes:
                await self._run(writes, deadline)
            for write in writes:
                protocol.checked([write.answer])
            for _ in keys:
                self._abandoned.popleft()

    async def _run(self, writes: list[_Write], deadline: float) -> None:
        def is_wanted() -> bool:
            return all(write.is_wanted for write in writes)

        async def step() -> None:
            if is_wanted() and (ledger := await self._restored(deadline)) and is_wanted():
                await self._exchange(ledger, writes, deadline, bool(writes))

        await self._gate.run(lambda: self._link.retry(step, deadline), deadline, self._link.path)

    async def _restored(self, deadline: float) -> Ledger[_Write]:
        """Returns the connection's ledger, once the agent has decided about each tuple."""
        ledger: Ledger[_Write] = self._ledger or await self._connect(deadline)
        while self._missing:
            keys: list[str] = [] if self._pending else list(itertools.islice(self._missing, _BATCH))
            writes: list[_Write] = [write for key in keys if (write := self._resumption(key))]
            await self._exchange(ledger, writes, deadline, False)
        return ledger

    async def _connect(self, deadline: float) -> Ledger[_Write]:
        ledger: Ledger[_Write] = Ledger(await self._link.open(deadline, "reports"))
        # The reader waits at the gate. If an exception comes first, it closes the connection.
        self._link.runner.spawn(lambda: self._read_reports(ledger))
        self._missing, self._ledger = set(self._values), ledger
        return ledger

    def _resumption(self, key: str) -> _Write | None:
        value, version = self._values[key], self._versions.get(key)
        condition: str = f"resume={version}" if version else "resume"
        if value is None:
            self._end(key, "replaced")
            return None
        return _Write(key, protocol.put(key, value, "ephemeral", condition, "no-wait"), value, {})

    async def _exchange(
        self, ledger: Ledger[_Write], writes: list[_Write], deadline: float, is_write: bool
    ) -> None:
        try:
            self._handle(ledger)
            ledger.send(writes, b"".join([write.request for write in writes]))
            while ledger.pending:
                await ledger.wait(deadline)
                ledger.receive()
                self._handle(ledger)
        except OSError as error:
            # After a timeout, a cancellation or a signal the connection stays, and with it the tuples.
            if not isinstance(error, (Silent, TimeoutError)):
                self._disconnect(ledger)
            if is_write:
                check_unsent(error)
            raise
        if any(is_premature([write.answer]) for write in writes):
            raise ConnectionError("it is leaving")

    async def _read_reports(self, ledger: Ledger[_Write]) -> None:
        """Reads between the writes: reports that the socket has no room for would end with the agent."""

        async def read() -> bool:
            if ledger is self._ledger and not self._drain(ledger):
                self._disconnect(ledger)
            return ledger is self._ledger

        while self._process == os.getpid() and await self._gate.run(read, math.inf, self._link.path):
            await self._link.runner.wait(deadline_after(_READER_PAUSE))
            await ledger.connection.wait_beside_reader()
        ledger.connection.close()

    def _drain(self, ledger: Ledger[_Write]) -> bool:
        """Handles all that has come. Returns False at the end of the connection."""
        with contextlib.suppress(ConnectionError):
            self._handle(ledger)
            while ledger.receive():
                self._handle(ledger)
            return True
        return False

    def _disconnect(self, ledger: Ledger[_Write]) -> None:
        """Ends the connection, after reading its last reports."""
        for write in ledger.pending:
            self._did_not_confirm(write)
        ledger.pending.clear()
        with contextlib.closing(ledger.connection):
            self._drain(ledger)
        self._ledger = None

    def _handle(self, ledger: Ledger[_Write]) -> None:
        """Applies reports and answers in their order, also the answers to calls that have timed out."""
        ledger.handle(self._did_report, self._did_answer)

    def _did_report(self, line: Line) -> None:
        if line.get("event") == "ended":
            self._end(protocol.key(line), line["reason"])

    def _did_answer(self, write: _Write, line: Line) -> None:
        write.answer = line
        key, reason = write.key, line.get("reason", "")
        if reason == "condition" or is_premature([line]):
            return
        if reason in ("removed", "replaced") or "error" not in line and write.value is None:
            self._end(key, reason)
        elif "error" not in line:
            self._values[key], self._versions[key] = write.value, line["version"]
        elif reason == "store":
            self._did_not_confirm(write)
        elif key in self._missing:
            log.error("the tuple %r cannot be written again: %s", key, line["error"])
        self._missing.discard(key)

    def _did_not_confirm(self, write: _Write) -> None:
        """Forgets the version. The write is not repeated, and only a confirmed value returns."""
        self._versions.pop(write.key, None)
        if write.value is None:
            self.forget(write.key)

    def _end(self, key: str, reason: str) -> None:
        is_own: bool = key not in self._missing and any(write.key == key for write in self._pending)
        self._missing.discard(key)
        self._versions.pop(key, None)
        if self._values.pop(key, None) is not None and reason and not is_own:
            note = log.debug if reason == "removed" else log.warning
            note("another writer has %s the tuple %r, so it is not written again", reason, key)
