"""A temporary member that holds the cluster's state while the shared agent is replaced.

Without `data`, an agent's tuples survive only in other members. There may be none, or the same deploy may
replace all of them at once. The relay is also a seed that is certain to answer the new agent.
"""

import contextlib
import os
import socket
import tempfile
from collections.abc import AsyncIterator

from . import _options
from . import _protocol as protocol
from ._child import run
from ._clock import time
from ._connection import Connection
from ._link import Link, log
from ._options import Options
from ._process import AgentProcess
from ._protocol import Error, Line
from ._runner import Runner, deadline_after

# The options that a member needs to join the agent's cluster and to store the same tuples.
_OF_CLUSTER: tuple[str, ...] = (
    "cluster", "other_cluster", "keys", "plaintext", "transport", "datagram_size", "region", "overlay",
    "broadcast", "memory", "message_limit", "value_limit", "tuple_limit", "tuple_bytes", "tuple_horizon",
    "clock_skew")
# Seconds for the relay to fetch the tuples, and to leave. Chosen here: the default timeout of a call.
_TIMEOUT: float = 30


class _Relay(AgentProcess):
    def _exit(self) -> None:
        """Does nothing: the shared agent's own exit handler first waits for the replacement to finish."""


@contextlib.asynccontextmanager
async def relay(
    program: str, options: Options, directory: str, agent: Line, runner: Runner
) -> AsyncIterator[tuple[str, Line]]:
    """Runs a relay for the agent with this `info`. Yields its socket and `info` once it has all tuples."""
    given: dict[str, str] = _options.effective(options, directory)
    keywords: dict[str, object] = {name: given[name] for name in _OF_CLUSTER if name in given}
    keywords.update(
        bind=agent["bound"].rpartition(":")[0] + ":0", join=local_address(agent), log_level="error")
    with tempfile.TemporaryDirectory() as folder:
        if "identity" in given:
            keywords["identity"] = identity = os.path.join(folder, "identity")
            await run([program, "keygen", "--identity", identity], directory, runner)
        process: AgentProcess = _Relay(program, keywords, directory)
        await process.begin(runner, deadline_after(_TIMEOUT))
        try:
            yield process.path, await process.await_ready(runner, deadline_after(_TIMEOUT))
        finally:
            await process.stop(runner, deadline_after(_TIMEOUT))


async def leave(path: str, agent: Line, relay_path: str, runner: Runner, deadline: float) -> None:
    """Makes the agent with this `info` leave, and copies its last writes to the relay.

    A leaving agent, such as that of 0.8.0, may still confirm writes that it no longer sends to other members.
    """
    changes: dict[str, Line] = {}
    with contextlib.closing(Connection(runner, path)) as watch, contextlib.ExitStack() as stack:
        await _skip_answer(watch, b"tuple-watch renewals\n", deadline)
        stack.enter_context(contextlib.closing(Connection(runner, path))).send(b"leave\n")
        with contextlib.suppress(ConnectionError):
            while True:
                lines: list[Line] = await watch.read(deadline)
                changes.update((protocol.key(line), line) for line in lines if "change" in line)
    deadline = deadline_after(_TIMEOUT)
    with contextlib.closing(Link(runner, relay_path)) as link:
        for key, change in changes.items():
            if change["version"].endswith(agent["member"]) and "ephemeral" not in change:
                # The agent that follows must start even if a write is refused.
                try:
                    await _copy(key, change, link, deadline)
                except Error as error:
                    log.error("the last write of the tuple %r may be lost: %s", key, error)


async def _skip_answer(connection: Connection, request: bytes, deadline: float) -> None:
    connection.send(request)
    while not any("end" in line or "error" in line for line in await connection.read(deadline)):
        pass


async def _copy(key: str, change: Line, link: Link, deadline: float) -> None:
    """Repeats a write or a removal, unless the relay has that version or a later one."""

    def clock(line: Line) -> list[int]:
        return [int(part) for part in line.get("version", "0").partition("@")[0].split(".")]

    present: Line = (await link.ask([protocol.request("tuple-get", key)], deadline, None))[0][0]
    value: bytes | None = protocol.value(change)
    if clock(present) < clock(change) or value is None and clock(present) == clock(change):
        end: float | None = protocol.entry(change).expires_at
        rest: float | None = end and max(end - time(), 0.001)
        request: bytes = (
            protocol.request("tuple-remove", key) if value is None
            else protocol.put(key, value, *protocol.milliseconds("expires", rest)))
        await link.ask([request], deadline, None, is_write=True)


def local_address(info: Line) -> str:
    """Returns where this machine reaches an agent.

    A member that joins through loopback advertises that address, so the agent's own is better, unless it
    belongs to a NAT.
    """
    bound, _, port = info["bound"].rpartition(":")
    for host in bound, info["address"].rpartition(":")[0]:
        family: int = socket.AF_INET6 if ":" in host else socket.AF_INET
        with contextlib.suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
            probe.bind((host.strip("[]"), 0))
            if host not in ("0.0.0.0", "[::]"):
                return f"{host}:{port}"
    return f"127.0.0.1:{port}"
