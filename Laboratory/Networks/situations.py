"""What is measured. Each situation builds its network, runs a load, and returns figures."""

import abc
import enum
import math
import os
import statistics
import time
from collections.abc import Callable
from dataclasses import dataclass, replace

import tcp
from agents import Peer, start_cluster
from Bed import Bed, Direction, Host, Network, holds, now, until

# Seconds for a new cluster to form its links.
SETTLE_TIME = 3
# More bytes than any link passes in a run.
ENDLESS = 1 << 32

# Returns the payload bytes that have arrived.
Progress = Callable[[], float]


class Figure(enum.Enum):
    GOODPUT = "goodput"  # Mbit/s of payload
    OVERHEAD = "overhead"  # bytes of IP packets sent per byte of payload delivered
    DROPS = "drops"  # per cent of the packets, at the bottleneck's queue
    TIME = "time"  # seconds; infinite after a timeout
    UPLOAD = "upload"  # Mbit/s of the competing TCP upload
    TIMEOUTS = "timeouts"  # of links, counted at both ends
    DELAY = "delay"  # the mean of all pairs' median delays, as a multiple of the direct way
    WORST_PAIR = "worst-pair"  # the longest of these medians, likewise


Figures = dict[Figure, float]


class Load(enum.Enum):
    LINES = "lines"
    LARGE = "large"
    CUBIC = "cubic"
    BBR = "bbr"


@dataclass(frozen=True)
class Link:
    """A bottleneck. The return direction has the same delay and loss, but no rate limit."""
    up: Direction
    amount: int  # bytes of a transfer
    timeout: float  # seconds after which a transfer is judged by the part that has arrived

    @property
    def down(self) -> Direction:
        return replace(self.up, rate=0, queue=0, burst=0)

    def with_loss(self, percent: float) -> "Link":
        return replace(self, up=replace(self.up, loss=percent))


class Situation(abc.ABC):
    """Equal situations run once, however many rows use them."""

    @property
    @abc.abstractmethod
    def duration(self) -> float:
        """The longest time for which it measures, in seconds."""

    @property
    def runs_alone(self) -> bool:
        """Whether it needs so much processor time that others would distort it."""
        return False

    @property
    def needs_bbr(self) -> bool:
        return False

    @abc.abstractmethod
    def measure(self, network: Network, bed: Bed) -> Figures:
        """Adds hosts to the empty network, and runs the load."""


@dataclass(frozen=True)
class Transfer(Situation):
    """One sender transfers the link's amount to one receiver."""
    link: Link
    load: Load

    @property
    def duration(self) -> float:
        return self.link.timeout

    @property
    def runs_alone(self) -> bool:
        return self.link.up.rate > 10

    @property
    def needs_bbr(self) -> bool:
        return self.load is Load.BBR

    def measure(self, network: Network, bed: Bed) -> Figures:
        home = network.add_site(self.link.up, self.link.down)
        source, target, queue = home.add_host(), network.add_host(), home.devices["up"]
        send, progress = self._connect(bed, source, target)
        sent, traffic, begin = source.bytes_sent(), queue.traffic(), now()
        send(self.link.amount)
        is_complete = holds(lambda: progress() >= self.link.amount, self.duration)
        seconds, received = now() - begin, progress()
        sent = source.bytes_sent() - sent
        passed, dropped = (after - before for before, after in zip(traffic, queue.traffic()))
        return {
            Figure.GOODPUT: _megabits(received, seconds),
            Figure.OVERHEAD: sent / max(1, received),
            Figure.DROPS: 100 * dropped / max(1, dropped + passed),
            Figure.TIME: seconds if is_complete else math.inf,
        }

    def _connect(self, bed: Bed, source: Host, target: Host) -> tuple[Callable[[int], None], Progress]:
        """Returns a function that starts to send some bytes, and their progress."""
        if self.load in (Load.CUBIC, Load.BBR):
            connection = tcp.Connection(source, target, self.load.value)
            return connection.flood, connection.bytes_received
        sender, receiver = cluster = start_cluster(bed, [source, target])
        bed.await_members(*cluster, seconds=30)
        time.sleep(SETTLE_TIME)
        if self.load is Load.LINES:
            return sender.flood, receiver.line_bytes_received
        return sender.broadcast, lambda: receiver.large_bytes_received(self.link.amount)


@dataclass(frozen=True)
class SharedLink(Situation):
    """A sender floods its neighbours, while another host uploads with TCP over the same link.

    The load is lines, or one TCP connection to each neighbour. The goodput is the neighbours' mean."""
    link: Link
    load: Load
    neighbours: int
    upload: Load

    @property
    def duration(self) -> float:
        return 12

    @property
    def needs_bbr(self) -> bool:
        return Load.BBR in (self.load, self.upload)

    def measure(self, network: Network, bed: Bed) -> Figures:
        home = network.add_site(self.link.up, self.link.down)
        source, uploader, server = home.add_host(), home.add_host(), network.add_host()
        targets = [network.add_host() for _ in range(self.neighbours)]
        floods, progresses = self._connect(bed, source, targets)
        upload = tcp.Connection(uploader, server, self.upload.value)
        # The upload fills the link first. The flood's slow start is not measured.
        upload.flood(ENDLESS)
        time.sleep(2)
        for flood in floods:
            flood(ENDLESS)
        time.sleep(3)
        kept, *rates = _rates([upload.bytes_received, *progresses], self.duration)
        return {Figure.UPLOAD: kept, Figure.GOODPUT: statistics.mean(rates)}

    def _connect(
        self, bed: Bed, source: Host, targets: list[Host]
    ) -> tuple[list[Callable[[int], None]], list[Progress]]:
        """Returns the functions that start the flood, and the progress at each target."""
        if self.load is not Load.LINES:
            connections = [tcp.Connection(source, target, self.load.value) for target in targets]
            return [each.flood for each in connections], [each.bytes_received for each in connections]
        *receivers, sender = cluster = start_cluster(bed, [*targets, source])
        bed.await_members(*cluster, seconds=30)
        time.sleep(SETTLE_TIME)
        # A few messages shape the broadcast tree.
        for _ in range(6):
            sender.send_lines(1, size=64)
            time.sleep(1 / 3)
        time.sleep(1)
        return [sender.flood], [receiver.line_bytes_received for receiver in receivers]


@dataclass(frozen=True)
class Newcomer(Situation):
    """A member joins over a path without loss. The time ends when it is ready and has all tuples."""
    round_trip: float  # ms
    tuples: int

    @property
    def duration(self) -> float:
        return 30

    def measure(self, network: Network, bed: Bed) -> Figures:
        near, far = _add_pair(network, self.round_trip)
        contact = Peer(bed, near).start("--data", "data")
        for number in range(self.tuples):
            contact.put_tuple(f"key/{number}", b"value")
        # After a restart the tuples are in the map and not in the log, like all that are over a minute old.
        contact.stop()
        contact.start("--data", "data")
        until(lambda: contact.tuple_count() == self.tuples, "a restarted agent loads its tuples", 10)
        newcomer = Peer(bed, far).start(join=[contact])
        begin = newcomer.await_event("listening")["at"] / 1e9
        is_complete = holds(
            lambda: newcomer.tuple_count() == self.tuples and newcomer.is_ready(), self.duration)
        return {Figure.TIME: now() - begin if is_complete else math.inf}


@dataclass(frozen=True)
class QuietPairs(Situation):
    """Clusters of two members on paths without loss. One member of each sends a line every 3 s."""
    round_trip: float  # ms
    pairs: int

    @property
    def duration(self) -> float:
        return 30

    def measure(self, network: Network, bed: Bed) -> Figures:
        pairs = [_add_pair(network, self.round_trip) for _ in range(self.pairs)]
        clusters = [start_cluster(bed, pair) for pair in pairs]
        for cluster in clusters:
            bed.await_members(*cluster, seconds=30)
        time.sleep(SETTLE_TIME)
        for _ in range(int(self.duration - SETTLE_TIME) // 3):
            for sender, _receiver in clusters:
                sender.send_lines(1, size=64)
            time.sleep(3)
        return {Figure.TIMEOUTS: sum(agent.link_timeouts() for cluster in clusters for agent in cluster)}


@dataclass(frozen=True)
class LongValue(Situation):
    """A member writes three tuples with long values over a path without loss. The figure is their median."""
    round_trip: float  # ms
    size: int

    @property
    def duration(self) -> float:
        return 30

    def measure(self, network: Network, bed: Bed) -> Figures:
        near, far = _add_pair(network, self.round_trip)
        writer, reader = cluster = start_cluster(bed, [near, far])
        bed.await_members(*cluster, seconds=30)
        # The first comparison of the maps must not fetch a value too.
        time.sleep(8)
        overheads = []
        for count in 1, 2, 3:
            sent = near.bytes_sent()
            writer.put_tuple(f"key/{count}", os.urandom(self.size))
            # Needless copies may still follow when the value has arrived.
            time.sleep(4)
            has_arrived = holds(lambda: reader.tuple_count() == count, 6)
            overheads.append((near.bytes_sent() - sent) / self.size if has_arrived else math.inf)
        return {Figure.OVERHEAD: statistics.median(overheads)}


def _add_pair(network: Network, round_trip: float) -> tuple[Host, Host]:
    direction = Direction(delay=round_trip / 2)
    return network.add_host(), network.add_host(direction, direction)


def _megabits(count: float, seconds: float) -> float:
    return count * 8 / 1e6 / seconds


def _rates(progresses: list[Progress], seconds: float) -> list[float]:
    """Waits, and returns the Mbit/s of each progress during that time."""
    earlier = [(progress(), now()) for progress in progresses]
    time.sleep(seconds)
    return [_megabits(progress() - count, now() - at) for progress, (count, at) in zip(progresses, earlier)]
