"""Checks that writes of long values arrive while more writes follow."""

import threading
import time

from Bed import beside, holds, now
from cluster import Cluster
from server import Server

# The size of an ordinary JSON status, which exceeds one datagram.
LENGTH = 2_000
IMPORTED = 100
# The seconds in which a write, or a later one for its key, must arrive. The links need less than one.
BOUND = 10


def rewrite(server: Server, key: str, interval: float, done: threading.Event) -> None:
    """Writes the time to a key until the event is set."""
    while not done.wait(interval):
        server.put(key, str(now()).ljust(LENGTH))


def lacking(server: Server, keys: list[str], since: float) -> list[str]:
    """Returns the keys for which a server has no value that was written since a time."""
    tuples = server.agent.tuples("load/")
    return [key for key in keys if float(tuples.get(key, "-inf")) < since]


def continuing_writes(cluster: Cluster, server: Server) -> None:
    """All servers rewrite a status. One also rewrites a hot key, and imports values."""
    done, statuses = threading.Event(), {f"load/{each.name}": each for each in cluster.servers}
    writers = [beside(rewrite, each, key, 0.2, done) for key, each in statuses.items()]
    writers.append(beside(rewrite, server, "load/hot", 0.02, done))
    time.sleep(2)
    since, imported = now(), [f"load/import/{number}" for number in range(IMPORTED)]
    for key in imported:
        server.put(key, str(now()).ljust(LENGTH))
    keys = [*statuses, "load/hot", *imported]
    holds(lambda: not any(lacking(each, keys, since) for each in cluster.servers), BOUND, step=0.5)
    for each in cluster.servers:
        if missing := lacking(each, keys, since):
            each.report(f"continuing writes: {len(missing)} keys are outdated, first {missing[0]}")
    done.set()
    for writer in writers:
        writer.join()
