"""One direction of a link: a tun device of the router. It needs tc and a C compiler, but no netem.

The kernel's tbf sets rate and queue, and relay.c adds delay and loss. Senders notice the queue only by delay
and loss, because it is in the router. Rates and counts are of IP packets.
"""

import contextlib
import json
import os
import uuid
from dataclasses import dataclass
from pathlib import Path
from subprocess import PIPE

from .bed import Bed
from .host import Host
from .system import ROOT, Failure, run
from .wait import TIMEOUT

# The least that tbf needs to pass a full packet.
PACKET_BYTES = 1600


@dataclass(frozen=True)
class Direction:
    """One direction of a link. With the defaults, packets pass at once."""
    rate: float = 0  # Mbit/s; 0 for no limit
    queue: int = 0  # bytes
    burst: int = 0  # bytes that may pass at once; a large burst without a queue is a policer
    delay: float = 0  # ms
    jitter: float = 0  # the most that a packet is delayed further, in ms
    reorders: bool = False  # whether jitter lets packets overtake each other
    loss: float = 0  # per cent, dropped at random behind the queue

    def discipline(self) -> str:
        bits = int(self.rate * 1e6)
        # Half a millisecond of tokens makes up for late timers.
        burst, limit = self.burst or max(PACKET_BYTES, bits // 8 // 2000), max(PACKET_BYTES, self.queue)
        return f"tbf rate {bits}bit burst {burst} limit {limit}" if bits else "pfifo limit 10000"


class Device:
    """Delays the packets of a route. Device and route exist as long as the relay runs."""

    def __init__(self, bed: Bed, router: Host, name: str, direction: Direction, route: str) -> None:
        self._router, self._name = router, name
        fields = direction.delay * 1e3, direction.jitter * 1e3, direction.reorders, direction.loss * 1e4
        argument = ":".join([name, *(str(round(field)) for field in fields)])
        self._relay = bed.spawn(build_relay(), argument, host=router, stdin=PIPE, stdout=PIPE)
        if not self._relay.stdout or self._relay.stdout.readline() != b"ready\n":
            raise Failure("the relay did not start")
        # A real link does not wait for a processor.
        with contextlib.suppress(PermissionError):
            os.sched_setscheduler(self._relay.pid, os.SCHED_FIFO, os.sched_param(1))
        router.run("tc", "qdisc", "replace", "dev", name, "root", *direction.discipline().split())
        router.configure(f"link set {name} txqueuelen 10000 up", f"route add {route} dev {name}")

    def traffic(self) -> tuple[int, int]:
        """Returns the packets that the queue has passed and dropped."""
        queue = json.loads(self._router.run("tc", "-s", "-j", "qdisc", "show", "dev", self._name))[0]
        return queue["packets"], queue["drops"]

    def remove(self) -> tuple[int, int]:
        """Returns the packets that the relay has passed, and those of them that were over 5 ms late."""
        passed, late = self._relay.communicate(timeout=TIMEOUT)[0].split()
        return int(passed), int(late)


def build_relay() -> Path:
    source, relay = Path(__file__).with_name("relay.c"), ROOT / ".build/bed/relay"
    if not relay.exists() or relay.stat().st_mtime < source.stat().st_mtime:
        relay.parent.mkdir(parents=True, exist_ok=True)
        # Another bed may be using the old file.
        draft = relay.with_suffix(f".{uuid.uuid4()}")
        run("cc", "-std=gnu11", "-O2", "-Wall", "-Wextra", "-o", draft, source)
        draft.replace(relay)
    return relay
