"""Collects the first answers that a starting agent marks as ready."""

import json
import socket
from collections.abc import Iterable

from Bed import Agent, until
from Bed.agent import Record
from Bed.wait import TIMEOUT
from oracle import Oracle

# For each state, the requests that watch it and list it.
REQUESTS: dict[str, tuple[str, str]] = {
    "held tuples": ("tuple-watch prefix k-held", "tuple-list k-held"), "members": ("watch", "members")}


def names_when_ready(lines: Iterable[Record]) -> set[str]:
    """Returns the keys or living members at the first ready line; none without such a line."""
    is_present: dict[str, bool] = {}
    for line in lines:
        if line.get("ready"):
            return {name for name in is_present if is_present[name]}
        if "key" in line:
            is_present[line["key"]] = "value" in line
        elif "status" in line:
            is_present[line.get("name", "")] = line["status"] in ("alive", "suspect")
    return set()


def observe(agent: Agent, oracle: Oracle, state: str) -> None:
    """Begins before the agent does. A watch shows the very moment, which polling would often miss."""
    watching, listing = REQUESTS[state]
    with socket.socket(socket.AF_UNIX) as control:
        control.settimeout(TIMEOUT)
        until(lambda: control.connect_ex(agent.control) == 0, f"{agent.name} listens", step=0.002)
        listening_at = oracle.now()
        control.sendall(watching.encode() + b"\n")
        with control.makefile("rb") as lines:
            names = names_when_ready(map(json.loads, lines))
    oracle.take_first_answer(agent.name, watching, state, names, listening_at)
    oracle.take_first_answer(agent.name, listing, state, names_when_ready(agent.ask(listing)), listening_at)
