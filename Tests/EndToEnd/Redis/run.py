"""Runs one check of `grapevine agent --redis`. `make test-all` runs them all.

Usage: PYTHONPATH=Tests/EndToEnd run.py GRAPEVINE CHECK [SEED]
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
    check(cluster, *map(int, seed))
