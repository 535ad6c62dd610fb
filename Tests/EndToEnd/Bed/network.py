"""Connects hosts: by a router whose links can be slow or cut, or by a plain switch.

The router joins sites. The hosts of a site reach each other directly, and share its link to the rest:

    host -- veth -- router -- [up: tbf, relay] -- [down: tbf, relay] -- veth -- host of another site
"""

import itertools
from collections.abc import Sequence

from .bed import Bed
from .host import Host
from .link import Device, Direction

GATEWAY = "10.77.0.1"
# The routing table that leads into the sites' down directions. Site N has the table DOWN_TABLE + N.
DOWN_TABLE = 1000
# Devices copy the defaults when they are created.
HOST_SETTINGS = {"ipv6/conf/default/disable_ipv6": 1, "ipv4/tcp_no_metrics_save": 1}
ROUTER_SETTINGS = HOST_SETTINGS | {"ipv4/ip_forward": 1} | {
    f"ipv4/conf/{devices}/{key}": 0
    for devices in ("all", "default") for key in ("rp_filter", "send_redirects")}


class Site:
    """Up to 254 hosts behind one link."""

    def __init__(self, bed: Bed, router: Host, number: int) -> None:
        self._bed, self._router, self._number, self._table = bed, router, number, DOWN_TABLE + number
        self._hosts = itertools.count(1)
        self.subnet = f"10.77.{number}.0/24"
        # "up" and "down". A direction that passes packets at once has none.
        self.devices: dict[str, Device] = {}
        router.configure(f"rule add pref 10 iif down{number} lookup main")

    def add_host(self) -> Host:
        host = Host(self._bed, f"10.77.{self._number}.{next(self._hosts)}")
        host.tune(HOST_SETTINGS)
        self._router.configure(
            f"link add {host.name} up type veth peer name eth0 netns {host.path}",
            f"address add {GATEWAY}/32 dev {host.name}",
            *(f"route add {host.ip}/32 dev {host.name} table {table}" for table in ("main", self._table)),
            f"rule add pref 20 iif {host.name} lookup {self._table}")
        # Without segmentation offload, queues see single packets.
        host.configure("link set eth0 gso_max_segs 1 up", f"address add {host.ip}/32 dev eth0",
                       f"route add default via {GATEWAY} dev eth0 onlink")
        return host

    def shape(self, up: Direction = Direction(), down: Direction = Direction()) -> None:
        """Replaces the link, at any time. The packets on the old one are lost."""
        for device in self.devices.values():
            device.remove()
        routes = {"up": f"default table {self._table}", "down": f"{self.subnet} table {DOWN_TABLE}"}
        self.devices = {
            name: Device(self._bed, self._router, f"{name}{self._number}", direction, routes[name])
            for name, direction in (("up", up), ("down", down)) if direction != Direction()}

    def cut(self, others: Sequence["Site"] = ()) -> None:
        """Silently drops the packets to and from some sites, or else all of this site's packets."""
        self._change_rules("add", others)

    def heal(self, others: Sequence["Site"] = ()) -> None:
        """Ends the cut with the same argument."""
        self._change_rules("delete", others)

    def _change_rules(self, verb: str, others: Sequence["Site"]) -> None:
        self._router.configure(*(
            f"rule {verb} pref 1 from {source} to {target} blackhole"
            for other in [site.subnet for site in others] or ["10.77.0.0/16"]
            for source, target in ((self.subnet, other), (other, self.subnet))))


class Network:
    """The router, with up to 255 sites."""

    def __init__(self, bed: Bed) -> None:
        self._bed, self._router, self._numbers = bed, Host(bed), itertools.count(1)
        self.sites: list[Site] = []
        self._router.tune(ROUTER_SETTINGS)
        self._router.configure(f"rule add pref 30 lookup {DOWN_TABLE}")

    def add_site(self, up: Direction = Direction(), down: Direction = Direction()) -> Site:
        self.sites.append(site := Site(self._bed, self._router, next(self._numbers)))
        site.shape(up, down)
        return site

    def add_host(self, up: Direction = Direction(), down: Direction = Direction()) -> Host:
        """Adds a host with a site of its own."""
        return self.add_site(up, down).add_host()


class Switch:
    """Its hosts have any addresses of one /24 and one /64, and no route beyond."""

    def __init__(self, bed: Bed) -> None:
        self._bed, self._switch, self._ports = bed, Host(bed), itertools.count(1)
        self._switch.configure("link add switch up type bridge")

    def add_host(self, *ips: str) -> Host:
        host = Host(self._bed, ips[0])
        self._switch.configure(
            f"link add port{next(self._ports)} master switch up type veth peer name eth0 netns {host.path}")
        host.configure(*(f"address add dev eth0 {ip}/{'64 nodad' if ':' in ip else 24}" for ip in ips),
                       "link set eth0 up")
        return host
