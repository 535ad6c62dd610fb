"""Runs one check of `grapevine agent --redis`. `make test` runs them all.

Usage: run.py GRAPEVINE CHECK [SEED]
"""

import sys

import clients
import faults
import pods
import replies
from servers import Cluster

program, name, *seed = sys.argv[1:]
checks = {**vars(clients), **vars(faults), **vars(pods), **vars(replies)}
check = checks[name.replace(",", "").replace(" ", "_").replace("-", "_").lower()]
with Cluster(program) as cluster:
    try:
        check(cluster, *map(int, seed))
    except BaseException:
        for agent in cluster.agents:
            print(f"{agent.home.name}:", *agent.log.read_text().split("\n")[-15:], sep="\n", file=sys.stderr)
        raise
