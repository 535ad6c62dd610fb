"""The fixed sequences of events, those that a seed draws, and how one is played."""

import random

import events
import map_load
from cluster import Cluster
from events import Event
from server import Kind

# The first servers, and each event with the index of its server.
Sequence = tuple[list[Kind], list[tuple[Event, int]]]

FULL, SIDECAR = Kind(has_data=True, has_redis=True), Kind(has_data=False, has_redis=True)
PLAIN, BARE = Kind(has_data=True, has_redis=False), Kind(has_data=False, has_redis=False)
FIXED: dict[str, Sequence] = {
    "two servers": ([FULL, SIDECAR], [
        (events.reboot_of_all, 1), (events.restart, 0), (events.slow_contact, 1), (events.pause, 0),
        (events.reader_restart, 0), (events.on_bad_links(events.replacement, 20, 1), 1)]),
    "three servers": ([FULL, FULL, FULL], [
        (events.power_cut, 2), (events.together(events.kill, events.reboot), 1), (events.cut, 0),
        (events.new_disk, 1), (events.restart_beside_a_suspect, 0), (events.stop_of_all, 2)]),
    "listeners": ([BARE, FULL], [(events.backlog_after_large_messages, 1)]),
    "commands": ([BARE, FULL], [(events.busy_topic, 1), (events.backlog("deploy", 200_000, 40), 0)]),
    "slow link": ([FULL, FULL], [(events.mixed_backlog(8_000, 48, 40), 1)]),
    "order": ([PLAIN, PLAIN, BARE], [
        (events.during(events.cut_off, events.restart_after_a_burst), 0),
        (events.long_cut_after_a_hole, 1)]),
    "map": ([FULL, BARE, BARE], [(events.on_bad_links(map_load.continuing_writes, 20, 0.3), 0)]),
    # It has one event, since members wait two minutes for the dead sender.
    "death": ([SIDECAR, SIDECAR], [(events.death_and_replacement, 1)]),
}

RESTARTS = [
    events.restart, events.kill, events.power_cut, events.reboot, events.new_disk, events.reader_restart]
OTHERS = [
    events.slow_contact, events.cut, events.pause, events.stop_of_all, events.reboot_of_all,
    events.replacement, events.long_cut_after_a_hole, events.restart_beside_a_suspect]
DEATHS = [events.death, events.death_and_replacement]
LOADS = [
    events.large_messages, events.busy_topic, events.backlog("news", 1_000, 15),
    events.backlog("news", 10_000, 52), events.backlog("news", 1_000_000, 52),
    events.backlog("deploy", 200_000, 52), events.backlog("unread", 5_000, 52),
    events.backlog_after_large_messages]


def draw(chance: random.Random) -> Sequence:
    """Draws nine events: a load, a mixed backlog, one or two pairs, and a death in half of the sequences."""
    def pair() -> Event:
        first = chance.choice([*RESTARTS, events.replacement])
        return chance.choice([
            events.during(events.cut_off, first), events.during(events.paused, first),
            events.together(first, chance.choice(RESTARTS))])

    def on_links(event: Event) -> Event:
        delay, loss = chance.choice([5, 20, 40]), chance.choice([0.3, 1, 3])
        return events.on_bad_links(event, delay, loss) if chance.random() < 0.3 else event

    count = chance.choice([2, 3])
    kinds = [Kind(index == 0 or chance.random() < 0.6, chance.random() < 0.6) for index in range(count)]
    drawn = [*chance.choices(RESTARTS + OTHERS, k=5), pair(), chance.choice([pair(), chance.choice(DEATHS)])]
    mixed = events.mixed_backlog(
        chance.choice([3_000, 8_000, 50_000]), chance.choice([36, 48]), chance.choice([30, 40, 60]))
    drawn = [*map(on_links, drawn), chance.choice(LOADS), mixed]
    chance.shuffle(kinds)
    chance.shuffle(drawn)
    return kinds, [(event, chance.randrange(6)) for event in drawn]


def play(cluster: Cluster, released: str | None) -> None:
    kinds, steps = FIXED.get(str(cluster.seed)) or draw(random.Random(cluster.seed))
    for index, kind in enumerate(kinds):
        server = cluster.add(kind, released if index == 0 else None)
        cluster.oracle.event = f"first join of {server}"
        events.start(cluster, server, contact_pause=1)
        cluster.set(cluster.servers[0], "k-anchor", "set")
        cluster.judge()
        cluster.has_anchor = True
    for number, (event, index) in enumerate(steps, 1):
        server = cluster.servers[index % len(cluster.servers)]
        cluster.oracle.event = f"{number}. {event.__name__.replace('_', ' ')} at {server}"
        cluster.affected, cluster.has_anchor = [server], True
        for each in cluster.servers:
            each.note(cluster.oracle.event)
        event(cluster, server)
        cluster.judge()
