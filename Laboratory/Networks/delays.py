"""Measures how much longer messages take between agents than on the direct way."""

import random
import statistics
import time
from collections import defaultdict
from dataclasses import dataclass

from agents import Peer, start_cluster
from Bed import Bed, Direction, Network, now, until
from situations import SETTLE_TIME, Figure, Figures, Situation

# Messages a second, of all agents together.
RATE = 60
MESSAGE_BYTES = 400
# Seconds of traffic that shape the broadcast tree, and are not measured.
WARM_UP = 5


@dataclass(frozen=True)
class LightTraffic(Situation):
    """All agents are equally far apart, on paths without loss. They send in turn, at random times."""
    round_trip: float  # ms
    agents: int
    options: tuple[str, ...] = ()

    @property
    def duration(self) -> float:
        return 4

    @property
    def runs_alone(self) -> bool:
        return True

    def measure(self, network: Network, bed: Bed) -> Figures:
        one_way = self.round_trip / 2
        hosts = [network.add_host(up=Direction(delay=one_way)) for _ in range(self.agents)]
        cluster = start_cluster(bed, hosts, *self.options)
        bed.await_members(*cluster, seconds=30)
        time.sleep(SETTLE_TIME)
        count = _send(cluster, WARM_UP)
        begin = now()
        count += _send(cluster, self.duration)
        until(lambda: all(len(agent.events("delivery")) == count * (self.agents - 1) for agent in cluster),
              "each agent receives all messages of the others", 10)
        pairs = [delay / one_way for agent in cluster for delay in _median_delays(agent, begin)]
        return {Figure.DELAY: statistics.mean(pairs), Figure.WORST_PAIR: max(pairs)}


def _send(cluster: list[Peer], seconds: float) -> int:
    """Sends lines with their sender and time, and returns how many each agent has sent."""
    count, draw = int(RATE * seconds) // len(cluster), random.Random(1)
    for agent in cluster * count:
        agent.write(f"{agent.name} {now()} ".encode().ljust(MESSAGE_BYTES, b"x") + b"\n")
        time.sleep(draw.expovariate(RATE))
    return count


def _median_delays(receiver: Peer, begin: float) -> list[float]:
    """Returns each sender's median delay in ms, for the messages sent since `begin`."""
    delays: dict[str, list[float]] = defaultdict(list)
    for event in receiver.events("delivery"):
        sender, sent, _ = event["payload"].split()
        if float(sent) >= begin:
            delays[sender].append(event["at"] / 1e6 - float(sent) * 1e3)
    return [statistics.median(each) for each in delays.values()]
