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
from ._child import run
from ._options import Options
from ._process import AgentProcess
from ._protocol import Line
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
    program: str, options: Options, directory: str, agent: Line, runner: Runner, is_insecure: bool
) -> AsyncIterator[Line]:
    """Runs a relay for the agent with this `info`. Yields the relay's `info` once it has all tuples."""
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
            yield await process.await_ready(runner, deadline_after(_TIMEOUT))
        finally:
            await process.stop(runner, deadline_after(_TIMEOUT))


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
