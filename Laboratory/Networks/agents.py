"""Agents that send the loads, and count what has arrived."""

import subprocess
from collections.abc import Sequence

from Bed import Agent, Bed, Host
from tcp import background

LINE_BYTES = 1000
# The default payload of a fragment: see Docs/wire.md.
FRAGMENT_BYTES = 1136


class Peer(Agent):
    def __init__(self, bed: Bed, host: Host) -> None:
        super().__init__(bed, host.name, "--insecure", host=host, stdin=subprocess.PIPE, bufsize=0)

    def write(self, lines: bytes) -> None:
        """Writes to the standard input, and blocks while the agent accepts nothing."""
        assert self.process.stdin
        self.process.stdin.write(lines)

    def send_lines(self, count: int, size: int = LINE_BYTES) -> None:
        line, batch = b"x" * size + b"\n", 32
        for sent in range(0, count, batch):
            self.write(line * min(batch, count - sent))

    def flood(self, amount: int) -> None:
        """Sends `amount` bytes as lines, in the background."""
        background(lambda: self.send_lines(amount // LINE_BYTES))

    def broadcast(self, size: int) -> None:
        self.request(f"broadcast {size}", b"x" * size)

    def put_tuple(self, key: str, value: bytes) -> None:
        self.request(f"tuple-put {key} {len(value)} no-wait", value)

    def tuple_count(self) -> int:
        return int(self.request("tuple-count")["count"])

    def is_connected(self) -> bool:
        return '"state":"connected"' in self.output()

    def line_bytes_received(self) -> int:
        return int(self.request("counters")["deliveries"]) * LINE_BYTES

    def large_bytes_received(self, size: int) -> int:
        """Returns `size` once a large message is complete, and until then an estimate from its fragments."""
        counters = self.request("counters")
        if counters["transfersReceived"]:
            return size
        fragments: int = (counters["fragmentsReceived"] + counters["fragmentsRecovered"]
                          - counters["fragmentsDuplicate"] - counters["fragmentsUnwanted"])
        return min(size - 1, fragments * FRAGMENT_BYTES)

    def link_timeouts(self) -> int:
        return sum(event["reason"] == "timedOut" for event in self.events("neighbourDown"))


def start_cluster(bed: Bed, hosts: Sequence[Host], *options: str) -> list[Peer]:
    """Starts an agent on each host. The first one is the contact of the others."""
    founder = Peer(bed, hosts[0]).start(*options)
    return [founder, *(Peer(bed, host).start(*options, join=[founder]) for host in hosts[1:])]
