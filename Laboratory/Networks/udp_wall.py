"""Shows what `grapevine agent --transport auto` does where nftables silently drops UDP.

Two agents with UDP alone do not meet. Two with `auto` do, and broadcast while the wall goes down and up.
"""

import sys
import time

from agents import Peer
from Bed import TIMEOUT, Bed, Switch, beside, holds, now
from claims import Claims, show

UDP = "meta l4proto udp"
LINES = 240


def have(count: int, *agents: Peer) -> bool:
    return all(holds(lambda: len(agent.events("delivery")) >= count, 30) for agent in agents)


def talk(*agents: Peer) -> None:
    for line in range(LINES):
        for agent in agents:
            agent.write(f"{agent.name} {line}\n".encode())
        time.sleep(0.1)


def claims(bed: Bed, switch: Switch) -> Claims:
    print("A wall between two networks that drops UDP on both sides")
    one, two = switch.add_host("10.77.0.1"), switch.add_host("10.77.0.2")
    for host in one, two:
        host.drop(UDP)
    first = Peer(bed, one).start()
    second = Peer(bed, two).start("--join-timeout", "5", join=[first], waits=False)
    code = second.process.wait(TIMEOUT)
    reason = next((line for line in second.output().splitlines()[::-1] if "no seed responded" in line), "")
    yield code == 1 and bool(reason), f"with --transport udp the second agent cannot join: {reason}"
    yield one.dropped() > 0, f"the wall dropped its datagrams: {one.dropped()}"
    first.stop()

    first.start("--transport", "auto")
    begin = now()
    second.start("--transport", "auto", join=[first])
    yield (holds(second.is_connected, 30),
           f"with --transport auto it has joined after {1e3 * (now() - begin):.0f} ms")
    talker = beside(talk, first, second)
    yield have(20, second, first), "messages arrive both ways behind the wall"
    print("The wall comes down, and up again at one side, and at both")
    for host in one, two:
        host.drop(None)
    yield have(80, second), "messages continue to arrive"
    two.drop(UDP)
    yield have(150, second, first), "also while one side hears no UDP"
    one.drop(UDP)
    talker.join(TIMEOUT)
    yield have(LINES, second, first), "and while neither does"
    for agent in second, first:
        agent.stop()
    for number, agent, other in (1, first, second), (2, second, first):
        texts = [each["payload"] for each in agent.events("delivery") if other.name in each["payload"]]
        unique, counters = len(set(texts)), agent.events("counters")[-1]
        yield (unique == len(texts) == LINES,
               f"agent {number} was delivered {unique} of {LINES} messages, {len(texts) - unique} twice")
        there, back = (counters["streams"][name] for name in ("changesToStream", "changesToUDP"))
        yield there >= 2 and back >= 1, f"it turned to the stream {there} times and back to UDP {back} times"


if __name__ == "__main__":
    sys.exit(show(claims, "ip", "nft"))
