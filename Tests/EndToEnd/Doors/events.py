"""What happens to a server. Each event returns when all servers that remain run again."""

import contextlib
import itertools
import math
import random
import signal
import time
from collections.abc import Callable, Iterator

import traffic
from Bed import Direction, beside, holds, now, until
from cluster import Cluster
from oracle import LONGEST_DELAY, ON_ITS_WAY
from server import Kind, Server

Event = Callable[[Cluster, Server], None]
Absence = Callable[[Server], contextlib.AbstractContextManager[None]]

# The agent and the Swift program share their server's link, and each may fetch its own copy of a message.
MEMBERS_PER_SERVER = 2
# The share of a slow link that new messages use while a backlog is fetched.
LIVE_SHARE = 0.375


# Restarts.

def start(cluster, server, contact_pause=0):
    contacts = cluster.others(server)
    for contact in contacts * bool(contact_pause):
        contact.send_signal(signal.SIGSTOP)
    server.start(contacts)
    probing = beside(lambda: cluster.has_anchor and server.is_judged and cluster.probe(server))
    time.sleep(contact_pause)
    for contact in contacts * bool(contact_pause):
        contact.send_signal(signal.SIGCONT)
    server.await_readiness()
    probing.join()


def go_away(cluster, server, number):
    """Ends a server just after it has applied some tuples. They end or are taken back while it is away."""
    other, tag, flag = cluster.bystanders()[0], server.chance.getrandbits(32), f"k-flag-{server.name}"
    server.set_health(False)
    cluster.set(other, flag, "off")
    cluster.set(other, f"k-backend{tag}", "up", "ephemeral")
    other.put(f"k-lease{tag}", "up", "expires=2500")
    (server.home / "hold").touch()
    until((server.home / "held").exists, "a command runs")
    server.put(f"k-own{tag}", "up", "ephemeral")
    for key in flag, f"k-new{tag}":
        cluster.set(other, key, "on")
    until(lambda: (server.applied() or {}).get(f"k-new{tag}") == "on", "a command applies a tuple")
    if number == signal.SIGKILL:
        # Members report a hole within seconds of its sender's return.
        cluster.will_kill(server, lasts_until=now() + LONGEST_DELAY)
    server.stop(number)
    for name in "hold", "held":
        (server.home / name).unlink()
    for key, value in (flag, "off"), (f"k-new{tag}", None), (f"k-backend{tag}", None):
        cluster.set(other, key, value)
    time.sleep(server.chance.choice([0.5, 3, 8]))


def restart(cluster, server):
    go_away(cluster, server, signal.SIGTERM)
    start(cluster, server)


def slow_contact(cluster, server):
    go_away(cluster, server, signal.SIGTERM)
    start(cluster, server, contact_pause=server.chance.choice([1, 3.5]))


def kill(cluster, server):
    go_away(cluster, server, signal.SIGKILL)
    start(cluster, server)


def power_cut(cluster, server):
    """The programs find another boot. The disk keeps their unsynchronised writes."""
    go_away(cluster, server, signal.SIGKILL)
    server.boot()
    start(cluster, server)


def reboot(cluster, server):
    go_away(cluster, server, signal.SIGTERM)
    server.boot()
    start(cluster, server)


def new_disk(cluster, server):
    go_away(cluster, server, signal.SIGKILL)
    server.replace_disk()
    server.boot()
    start(cluster, server)


def reader_restart(cluster, server):
    server.oracle.will_stop(server.name, keeps_agent=True)
    server.permit("earlier", "earlier-gap-after-listener-restart", "listen", loss="lost-in-earlier-gap")
    server.stop_readers()
    server.end(["python"], signal.SIGKILL)
    reached = [server, *cluster.bystanders()]
    until(lambda: not any(server.held().keys() & each.tuples().keys() for each in reached), "held tuples end")
    time.sleep(2)
    server.start_python()
    server.start_readers(cluster.others(server))
    server.await_readiness()


def stop_of_all(cluster, first, boots=False):
    """One server returns first, and founds a cluster if it has no memory. The others follow much later."""
    # A message is lost without a gap when all members that knew it lose their memory (Docs/concepts.md).
    if not all(server.kind.has_data for server in cluster.servers):
        cluster.oracle.count("all", "no-traffic-in-stop-of-all")
        cluster.is_publishing = False
        cluster.judge(with_state=False)
    cluster.oracle.count("all", "no-readiness-check-in-stop-of-all")
    cluster.has_anchor = False
    for stopping in [beside(server.stop) for server in cluster.servers]:
        stopping.join()
    time.sleep(4)
    first.start(cluster.others(first) * first.kind.has_data)
    time.sleep(10)
    for server in cluster.others(first):
        if boots:
            server.boot()
        server.start(cluster.others(server))
    for server in cluster.servers:
        server.await_readiness()
    cluster.is_publishing = True


def reboot_of_all(cluster, first):
    stop_of_all(cluster, first, boots=True)


# Absences.

@contextlib.contextmanager
def cut_off(server: Server) -> Iterator[None]:
    server.set_health(False)
    server.site.cut()
    yield
    server.site.heal()
    server.set_health(True)


@contextlib.contextmanager
def paused(server: Server) -> Iterator[None]:
    server.set_health(False)
    server.send_signal(signal.SIGSTOP)
    paused_at = now()
    yield
    server.oracle.will_resume(server.run, paused_at)
    server.send_signal(signal.SIGCONT)
    server.set_health(True)


@contextlib.contextmanager
def hole(cluster: Cluster, server: Server) -> Iterator[None]:
    """The other servers get messages of this one, but not the one before them."""
    others = cluster.others(server)
    # Other traffic could fill the datagram of the later message.
    with server.sending:
        time.sleep(0.3)
        for other in others:
            other.host.drop(f"ip saddr {server.host.ip} udp length > 900")
        for length in 1000, 30, 30, 30:
            traffic.send(server, "news", length)
            time.sleep(0.07)
    yield
    for other in others:
        other.host.drop(None)


def cut(cluster: Cluster, server: Server) -> None:
    with cut_off(server):
        time.sleep(server.chance.choice([2, 10]))


def pause(cluster: Cluster, server: Server) -> None:
    with paused(server):
        time.sleep(server.chance.choice([2, 8]))


def long_cut_after_a_hole(cluster: Cluster, server: Server) -> None:
    """The hole lasts longer than nodes without a budget wait (Docs/limits.md)."""
    with hole(cluster, server), cut_off(server):
        time.sleep(35)


# Much traffic.

def miss_backlog(
    cluster: Cluster, server: Server, sender: Server, topic: str, lengths: Iterator[int], megabytes: int,
    further_seconds: float = 4
) -> tuple[int, float]:
    """Cuts a server off during a flood. Returns the bytes, and the rate at which the others read them.

    No member is expected to fetch faster than that rate, which falls on a busy machine."""
    judged = [other for other in cluster.others(server) if other.is_judged]
    readers = [reader for other in judged for reader in other.readers.values()]
    with cut_off(server):
        start = now()
        size = traffic.flood(sender, topic, lengths, megabytes * 1_000_000, readers)
        rate = size / (now() - start)
        # As in a long cut, the messages are to come over 4 s late (Docs/limits.md, "Readers").
        time.sleep(further_seconds)
    return size, rate


def catch_up(server: Server, size: int, spare_rate: float, live: Iterator[object] = iter(())) -> None:
    """Waits until the readers of a server that has just returned are up to date, or their time is over.

    Meanwhile, it sends the bursts of `live`."""
    start, deadline = now(), server.oracle.expect_catch_up(server.name, size, spare_rate)

    def is_over() -> bool:
        next(live, None)
        before = max(start, now() - ON_ITS_WAY)
        return not any(reader.is_waiting(before) for reader in server.readers.values())

    outcome = "caught up" if holds(is_over, deadline - start, step=0.1) else "was still behind"
    if any(reader.needless for reader in server.readers.values()):
        outcome = "had reported a loss"
    print(f"Doors: {server.cluster.seed}: {server.name} {outcome} after {now() - start:.0f} s of at most "
          f"{deadline - start:.0f} s, for {size / 1e6:.0f} MB at {spare_rate / 1e6:.1f} MB/s.", flush=True)


def backlog(topic: str, length: int, megabytes: int, further_seconds: float = 4) -> Event:
    """A cut under a flood, and a fast link. Members keep 64 MiB, and nobody reads the topic `unread`."""
    def event(cluster: Cluster, server: Server) -> None:
        sender, lengths = server.chance.choice(cluster.others(server)), itertools.repeat(length)
        catch_up(server, *miss_backlog(cluster, server, sender, topic, lengths, megabytes, further_seconds))
    return named(f"backlog of {megabytes} MB in `{topic}`, {length} bytes each,", event)


def mixed_backlog(short: int, megabytes: int, megabits: int) -> Event:
    """A server returns over a slow link, and lacks ordered short messages that wait for large ones.

    The sender continues meanwhile, so the neighbours evict the backlog if the server is too slow."""
    def event(cluster: Cluster, server: Server) -> None:
        sender = server.chance.choice(cluster.others(server))
        lengths = traffic.mixed_lengths(random.Random(server.chance.random()), short)
        server.site.shape(down=Direction(rate=megabits, queue=200_000))
        size, flood_rate = miss_backlog(cluster, server, sender, "news", lengths, megabytes)
        rate = min(flood_rate, megabits * 1e6 / 8 / MEMBERS_PER_SERVER)
        live = traffic.stream(sender, "news", lengths, LIVE_SHARE * rate)
        catch_up(server, size, (1 - LIVE_SHARE) * rate, live)
        server.site.shape()
    return named(f"backlog of {megabytes} MB behind {megabits} Mbit/s, large and {short} bytes mixed,", event)


def large_messages(cluster: Cluster, server: Server) -> None:
    traffic.burst(server, "news", [1_000_000] * 20)


def backlog_after_large_messages(cluster: Cluster, server: Server) -> None:
    """Both together exceed the budget, and the cut outlasts `transfers.linger` (Docs/limits.md)."""
    large_messages(cluster, cluster.others(server)[0])
    cluster.judge()
    backlog("news", 10_000, 52, further_seconds=30)(cluster, server)


def restart_after_a_burst(cluster: Cluster, server: Server) -> None:
    """A member that is away needs longer for the old run's messages than for those of the new run."""
    traffic.burst(server, "news", [10_000] * 500)
    restart(cluster, server)


def busy_topic(cluster: Cluster, server: Server) -> None:
    """A listener is busy with a few messages, while a topic that nobody reads exceeds any reader's limit."""
    traffic.burst(server, "news", [100_000] * 60)
    traffic.burst(server, "unread", [20_000] * 2_000)


# Servers that come and go.

def join(cluster: Cluster, kind: Kind) -> None:
    start(cluster, server := cluster.add(kind))
    cluster.affected.remove(server)


def remove(cluster: Cluster, server: Server, number: int) -> None:
    server.stop(number)
    server.discard()
    cluster.servers.remove(server)
    for reader in server.readers.values():
        reader.judge(before=0)


def die(cluster: Cluster, server: Server) -> None:
    # Each member reports the hole at its own time, also after a restart.
    cluster.will_kill(server, lasts_until=math.inf)
    with hole(cluster, server):
        remove(cluster, server, signal.SIGKILL)


def death(cluster: Cluster, server: Server) -> None:
    """Two servers remain, and the tuples stay on a disk."""
    if len(others := cluster.others(server)) < 2 or not any(other.kind.has_data for other in others):
        join(cluster, server.kind)
        cluster.judge()
    die(cluster, server)


def death_and_replacement(cluster: Cluster, server: Server) -> None:
    die(cluster, server)
    time.sleep(server.chance.choice([1, 10]))
    join(cluster, server.kind)
    # A newcomer waits 5 s for history (Docs/faults.md). The verdict is to cover what it sends afterwards.
    time.sleep(6)


def replacement(cluster: Cluster, server: Server) -> None:
    """A deploy: a server with a new name joins, and this one leaves."""
    join(cluster, server.kind)
    remove(cluster, server, signal.SIGTERM)


# Events made of others.

def named(name: str, event: Event) -> Event:
    event.__name__ = name
    return event


def choose_second(cluster: Cluster, server: Server) -> Server:
    """Returns another server for an event, so that a third one stays healthy."""
    if len(cluster.servers) < 3:
        join(cluster, server.kind)
        cluster.judge()
    cluster.affected.append(second := server.chance.choice(cluster.bystanders()))
    cluster.oracle.event += f"; the other is {second}"
    return second


def during(absence: Absence, inner: Event) -> Event:
    def event(cluster: Cluster, server: Server) -> None:
        with absence(choose_second(cluster, server)):
            time.sleep(2)
            inner(cluster, server)
            time.sleep(1)
    return named(f"while another is {absence.__name__}, {inner.__name__}", event)


def restart_beside_a_suspect(cluster: Cluster, server: Server) -> None:
    """Another server is suspected while this one starts, and resumes before it is declared failed."""
    suspect = choose_second(cluster, server)
    witness = cluster.bystanders()[0]
    go_away(cluster, server, signal.SIGTERM)
    with paused(suspect):
        until(lambda: suspect.name not in witness.living(), f"{suspect.name} is suspected")
        server.start([witness])
        time.sleep(1)
    server.await_readiness()


def together(first: Event, second: Event) -> Event:
    def event(cluster: Cluster, server: Server) -> None:
        other = beside(second, cluster, choose_second(cluster, server))
        first(cluster, server)
        other.join()
    return named(f"{second.__name__} at another, and {first.__name__}", event)


def on_bad_links(inner: Event, delay: float, loss: float) -> Event:
    """All present servers send with so many milliseconds of delay, and per cent of loss."""
    def event(cluster: Cluster, server: Server) -> None:
        sites = [each.site for each in cluster.servers]
        for site in sites:
            site.shape(up=Direction(delay=delay, jitter=delay / 4, loss=loss))
        inner(cluster, server)
        cluster.judge()
        for site in sites:
            site.shape()
    return named(f"with {delay} ms and {loss} % loss, {inner.__name__}", event)
