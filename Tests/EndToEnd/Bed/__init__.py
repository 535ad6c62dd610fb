"""The test bed for real agents. Its users need `Tests/EndToEnd` in PYTHONPATH.

Any number of beds can run at once.

    with Bed(".build/release/grapevine") as bed:
        far = Network(bed).add_host(up=Direction(delay=50, loss=1))
        agent = bed.agent("far", "--data", "data", host=far).start()
        until(agent.is_ready)
"""

from .agent import Agent, Record
from .bed import Bed
from .host import Host
from .link import Direction
from .network import Network, Site, Switch
from .system import ROOT, Failure, beside, run
from .wait import TIMEOUT, holds, now, until

__all__ = [
    "ROOT", "TIMEOUT", "Agent", "Bed", "Direction", "Failure", "Host", "Network", "Record", "Site", "Switch",
    "beside", "holds", "now", "run", "until",
]
