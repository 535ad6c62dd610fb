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
# Seconds for which a write may still be on its way to the relay. Chosen here: many retransmissions.
_IN_TRANSIT: float = 5


class _Relay(AgentProcess):
    def _exit(self) -> None:
        """Does nothing: the shared agent's own exit handler first waits for the replacement to finish."""


@contextlib.asynccontextmanager
async def relay(
    program: str, options: Options, directory: str, agent: Line, runner: Runner, is_insecure: bool
) -> AsyncIterator[tuple[str, Line]]:
    """Runs a relay for the agent with this `info`. Yields its socket and `info` once it has all tuples."""
    given: dict[str, str] = _options.effective(options, directory)
    keywords: dict[str, object] = {name: given[name] for name in _OF_CLUSTER if name in given}
    keywords.update(
        bind=agent["bound"].rpartition(":")[0] + ":0", join=local_address(agent), log_level="error",
        insecure=is_insecure)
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

    While agent 0.8.0 leaves, it still confirms writes that it no longer sends to other members.
    """
    # The last line for each key, and the last line with a value.
    latest: dict[str, Line] = {}
    values: dict[str, Line] = {}
    since: float = 1000 * (time() - _IN_TRANSIT)

    async def read() -> list[Line]:
        lines: list[Line] = await watch.read(deadline)
        for line in lines:
            if "version" in line and ("change" in line or _clock(line)[0] > since):
                latest[protocol.key(line)] = line
                if protocol.value(line) is not None:
                    values[protocol.key(line)] = line
        return lines

    with contextlib.closing(Connection(runner, path)) as watch, contextlib.ExitStack() as stack:
        watch.send(b"tuple-watch renewals\n")
        while not any("end" in line or "error" in line for line in await read()):
            pass
        stack.enter_context(contextlib.closing(Connection(runner, path))).send(b"leave\n")
        with contextlib.suppress(ConnectionError):
            while True:
                await read()
    deadline = deadline_after(_TIMEOUT)
    with contextlib.closing(Link(runner, relay_path)) as link:
        for key, line in latest.items():
            if line["version"].endswith(agent["member"]) and "ephemeral" not in line:
                # The agent that follows must start even if a write is refused.
                try:
                    await _copy(line, values.get(key), link, deadline)
                except Error as error:
                    log.error("the last write of the tuple %r may be lost: %s", key, error)


def _clock(line: Line) -> list[int]:
    """Returns the milliseconds since 1970 and the counter of a tuple's version."""
    return [int(part) for part in line.get("version", "0").partition("@")[0].split(".")]


async def _copy(write: Line, last_value: Line | None, link: Link, deadline: float) -> None:
    """Repeats a write or a removal at the relay, unless the relay has a later version."""
    key: str = protocol.key(write)
    present: Line = (await link.ask([protocol.request("tuple-get", key)], deadline, None))[0][0]
    # A write during the leave may have reached only the relay, while the new agent fetches from any member.
    if _clock(present) > _clock(write) or _clock(present) == _clock(write) and "change" not in write:
        return
    requests: list[bytes] = []
    is_removal: bool = protocol.value(write) is None
    # The removal of a missing key leaves no tombstone, so a value that is still in transit would return.
    if last_value and not (is_removal and ("version" in present or "ephemeral" in last_value)):
        end: float | None = protocol.entry(last_value).expires_at
        expiry: list[str] = protocol.milliseconds("expires", end and max(end - time(), 0.001))
        requests.append(protocol.put(key, protocol.value(last_value) or b"", *expiry))
    if is_removal:
        requests.append(protocol.request("tuple-remove", key))
    await link.ask(requests, deadline, None, is_write=True)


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
