"""A network of namespaces whose links have a rate, a queue, a delay and losses.

Each host is a network namespace, and belongs to a site. A router joins the sites. The hosts of a site reach
each other directly, and share its link to the rest:

    host -- veth -- router -- [up: tbf, relay] -- [down: tbf, relay] -- veth -- host of another site

Each direction of a link is a tun device of the router. The kernel's tbf sets its rate and queue, and relay.c
adds delay and loss. Senders notice the queue only by delay and loss, because it is in the router. Rates and
counts are of IP packets.

The router is the namespace of the calling process. Create a network only after `workers.isolate`, so that
it ends with its processes.
"""

import contextlib
import json
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from system import CLONE_NEWNET, Failure, background, call, now, run

GATEWAY = "10.77.0.1"
ETHERNET_HEADER = 14
# The least that tbf needs to pass a full packet.
PACKET_BYTES = 1600
# The routing table that leads into the sites' down directions. Site N has the table DOWN_TABLE + N.
DOWN_TABLE = 1000

HOST_SETTINGS = {"ipv6/conf/default/disable_ipv6": 1, "ipv4/tcp_no_metrics_save": 1}
ROUTER_SETTINGS = HOST_SETTINGS | {
    "ipv4/ip_forward": 1,
    "ipv4/conf/all/rp_filter": 0,
    "ipv4/conf/default/rp_filter": 0,
    "ipv4/conf/all/send_redirects": 0,
    "ipv4/conf/default/send_redirects": 0,
}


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


@dataclass(frozen=True)
class Traffic:
    """The packets that a queue has passed and dropped."""
    passed: int
    dropped: int

    def drop_percent(self, since: "Traffic") -> float:
        dropped = self.dropped - since.dropped
        return 100 * dropped / max(1, dropped + self.passed - since.passed)


@dataclass(frozen=True)
class Lateness:
    """How much the machine's load has distorted the network."""
    packets_percent: float  # passed over 5 ms after their time
    wake_ms: float  # how late a sleeping thread woke, 90th percentile

    @property
    def is_excessive(self) -> bool:
        return self.packets_percent > 1 or self.wake_ms > 10


@dataclass(frozen=True)
class Device:
    """The router's tun device for one direction."""
    name: str
    direction: Direction

    def queue_command(self) -> str:
        bits = int(self.direction.rate * 1e6)
        if bits == 0:
            return f"qdisc replace dev {self.name} root pfifo limit 10000"
        # Half a millisecond of tokens makes up for late timers.
        burst = self.direction.burst or max(PACKET_BYTES, bits // 8 // 2000)
        limit = max(PACKET_BYTES, self.direction.queue)
        return f"qdisc replace dev {self.name} root tbf rate {bits}bit burst {burst} limit {limit}"

    def relay_argument(self) -> str:
        direction = self.direction
        fields = (direction.delay * 1e3, direction.jitter * 1e3, direction.reorders, direction.loss * 1e4)
        return ":".join([self.name, *(str(round(field)) for field in fields)])


class Host:
    """A network namespace with one address."""

    def __init__(self, site: "Site", number: int) -> None:
        self.site = site
        self.name = f"h{site.number}-{number}"
        self.ip = f"10.77.{site.number}.{number}"

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Moves the calling thread to this host. Sockets and processes that it creates stay there."""
        with open("/proc/thread-self/ns/net") as router, open(f"/run/netns/{self.name}") as host:
            call("setns", host.fileno(), CLONE_NEWNET)
            try:
                yield
            finally:
                call("setns", router.fileno(), CLONE_NEWNET)

    def configure(self) -> None:
        with self.entered():
            run("ip", "-batch", "-", lines=[
                "link set lo up",
                # Without segmentation offload, queues see single packets.
                "link set wire gso_max_segs 1 up",
                f"address add {self.ip}/32 dev wire",
                f"route add default via {GATEWAY} dev wire onlink",
            ])

    def tcp_socket(self) -> socket.socket:
        with self.entered():
            return socket.socket()

    def bytes_sent(self) -> int:
        """Returns the bytes of all IP packets sent, including those that were dropped later."""
        with self.entered(), open("/proc/thread-self/net/dev") as table:
            fields = next(line for line in table if "wire:" in line).split(":")[1].split()
        return int(fields[8]) - ETHERNET_HEADER * int(fields[9])


class Site:
    """Hosts behind one link. A direction that passes packets at once has no device."""

    def __init__(self, number: int, up: Direction, down: Direction) -> None:
        self.number = number
        self.subnet = f"10.77.{number}.0/24"
        self.hosts: list[Host] = []
        self.up = Device(f"up{number}", up) if up != Direction() else None
        self.down = Device(f"down{number}", down) if down != Direction() else None
        self.devices = [device for device in (self.up, self.down) if device]

    def add_host(self) -> Host:
        self.hosts.append(Host(self, len(self.hosts) + 1))
        return self.hosts[-1]

    def uplink_traffic(self) -> Traffic:
        assert self.up, "the site's uplink has no queue"
        queue = json.loads(run("tc", "-s", "-j", "qdisc", "show", "dev", self.up.name))[0]
        return Traffic(queue["packets"], queue["drops"])

    def router_commands(self) -> Iterator[str]:
        """Routes packets from a host within its site or up, then down to the other site and its host."""
        table = DOWN_TABLE + self.number
        for device in self.devices:
            yield f"tuntap add {device.name} mode tun"
            yield f"link set {device.name} txqueuelen 10000 up"
        if self.up:
            yield f"route add default dev {self.up.name} table {table}"
        if self.down:
            yield f"rule add pref 10 iif {self.down.name} lookup main"
            yield f"route add {self.subnet} dev {self.down.name} table {DOWN_TABLE}"
        for host in self.hosts:
            yield f"link add {host.name} type veth peer name wire netns {host.name}"
            yield f"link set {host.name} up"
            yield f"address add {GATEWAY}/32 dev {host.name}"
            yield f"route add {host.ip}/32 dev {host.name}"
            yield f"route add {host.ip}/32 dev {host.name} table {table}"
            yield f"rule add pref 20 iif {host.name} lookup {table}"


class Network:
    """Add all sites and hosts, then call `start`."""

    def __init__(self, relay_program: Path) -> None:
        self._relay_program = relay_program
        self._relay: subprocess.Popen[str] | None = None
        self._sites: list[Site] = []
        self._wake_delays = [0.0]

    def add_site(self, up: Direction = Direction(), down: Direction = Direction()) -> Site:
        self._sites.append(Site(len(self._sites) + 1, up, down))
        return self._sites[-1]

    def add_host(self, up: Direction = Direction(), down: Direction = Direction()) -> Host:
        """Adds a host with a link of its own."""
        return self.add_site(up, down).add_host()

    def start(self) -> None:
        devices = [device for site in self._sites for device in site.devices]
        connect(self._sites)
        run("tc", "-batch", "-", lines=[device.queue_command() for device in devices])
        self._relay = _start_relay(self._relay_program, devices)
        background(self._record_wake_delays)

    def stop(self) -> Lateness:
        assert self._relay, "the network was not started"
        delays = sorted(self._wake_delays)
        passed, late = map(int, self._relay.communicate()[0].split())
        return Lateness(100 * late / max(1, passed), 1e3 * delays[len(delays) * 9 // 10])

    def _record_wake_delays(self) -> None:
        while True:
            due = now() + 0.05
            time.sleep(0.05)
            self._wake_delays.append(now() - due)


def connect(sites: list[Site]) -> None:
    """Creates the hosts, devices and routes. Sites without devices need nothing else."""
    hosts = [host for site in sites for host in site.hosts]
    run("ip", "-batch", "-", lines=[f"netns add {host.name}" for host in hosts])
    # Devices copy the defaults when they are created.
    _apply(ROUTER_SETTINGS)
    for host in hosts:
        with host.entered():
            _apply(HOST_SETTINGS)
    commands = [command for site in sites for command in site.router_commands()]
    run("ip", "-batch", "-", lines=[*commands, f"rule add pref 30 lookup {DOWN_TABLE}"])
    for host in hosts:
        host.configure()


def _apply(settings: dict[str, int]) -> None:
    for key, value in settings.items():
        # The kernel may lack IPv6.
        with contextlib.suppress(FileNotFoundError):
            Path("/proc/sys/net", key).write_text(str(value))


def _start_relay(program: Path, devices: list[Device]) -> subprocess.Popen[str]:
    command = [str(program), *(device.relay_argument() for device in devices)]
    relay = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    if not relay.stdout or relay.stdout.readline() != "ready\n":
        raise Failure("the relay did not start")
    # A real link does not wait for a processor.
    if sys.platform == "linux":
        with contextlib.suppress(PermissionError):
            os.sched_setscheduler(relay.pid, os.SCHED_FIFO, os.sched_param(1))
    return relay
