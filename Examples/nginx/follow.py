"""Keeps the backends of nginx equal to the tuples below a prefix. See Docs/service-discovery.md.

Usage: follow.py PREFIX FILE
"""

import functools
import ipaddress
import logging
import re
import subprocess
import sys
import time
from collections import deque
from pathlib import Path

import grapevine

# Times count rounds of a second, and stand still while the mirror is stale.
TOGETHER: int = 10  # Agents that vanish within this time have vanished together.
OUTAGE: int = 60  # The time for those agents to return.
RECOVERY: int = 5  # The time for holders to write again, after the local agent has returned.


@functools.lru_cache(maxsize=65536)
def is_address(value: bytes) -> bool:
    """Whether a value is an IP address with a port. Any member can write any value."""
    try:
        if match := re.fullmatch(r"(?:([0-9.]+)|\[([0-9a-fA-F:]+)\]):([1-9][0-9]{0,4})", value.decode()):
            if not ipaddress.ip_address(match[1] or match[2]).is_unspecified and int(match[3]) < 65536:
                return True
    except ValueError:
        pass
    logging.warning("ignoring %.80r: it is not an IP address with a port", value)
    return False


@functools.lru_cache(maxsize=65536)
def normalized(address: str) -> str:
    """Returns the usual spelling of an address. nginx refuses some others, such as [1:2:3:4:5:6:7::]:80."""
    host, _, port = address.rpartition(":")
    return f"[{ipaddress.ip_address(host[1:-1]).compressed}]:{port}" if host.startswith("[") else address


def has_halved(before: int, now: int) -> bool:
    return before - now >= max(2, now)


class Backends:
    """Decides which addresses nginx gets."""

    def __init__(self, listed: set[str]) -> None:
        self.listed: set[str] = listed
        self._recent: deque[tuple[set[str], int]] = deque(maxlen=TOGETHER)
        self._frozen: int = RECOVERY

    def update(self, found: set[str], agents: int | None) -> None:
        """Applies one round. `agents` counts the living members, and is None while the mirror is stale."""
        self.listed = self.listed | found
        if agents is None:
            self._frozen = max(self._frozen, RECOVERY)
            return
        if any(has_halved(before, agents) for _, before in self._recent):
            # The first of those agents lost their backends before the outage was apparent.
            self.listed = self.listed.union(*(addresses for addresses, _ in self._recent))
            self._frozen = OUTAGE
        elif not self._recent and has_halved(len(self.listed), len(found)):
            # This program may have started during an outage.
            self._frozen = OUTAGE
        elif self.listed == found:
            self._frozen = 0
        elif self._frozen:
            self._frozen -= 1
        elif found:  # nginx refuses an empty list.
            # A removal waits one round, because a tuple can vanish before its agent does.
            self.listed = found | self._recent[-1][0]
        self._recent.append((found, agents))


def load(file: Path, addresses: set[str]) -> bool:
    """Replaces the file, and returns whether nginx's settings are valid.

    `nginx -s reload` only checks them and signals the master, which may still fail, as when a port is in use.
    """
    draft: Path = file.with_suffix(".new")
    draft.write_text("".join(f"server {address};\n" for address in sorted(addresses)))
    draft.replace(file)
    return subprocess.run(["nginx", "-s", "reload"]).returncode == 0


def main(prefix: str, file: Path) -> None:
    backends: Backends = Backends(set(re.findall(r"(?m)^server (\S+);", file.read_text())))
    loaded: set[str] = set()
    node: grapevine.Node = grapevine.connect(timeout=None)
    mirror: grapevine.Mirror = node.mirror(prefix, timeout=None)
    while True:
        found: set[str] = {normalized(value.decode()) for value in mirror.values() if is_address(value)}
        try:
            agents: int | None = None if mirror.is_stale else len(node.members(timeout=1))
        except grapevine.Error:
            agents = None
        backends.update(found, agents)
        if backends.listed != loaded:
            logging.info("loading %d backends, %d with a tuple", len(backends.listed), len(found))
            loaded = backends.listed if load(file, backends.listed) else set()
        time.sleep(1)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    main(sys.argv[1], Path(sys.argv[2]))
