"""What the programs of a server send: messages and writes all the time, and bursts."""

import contextlib
import itertools
import logging
import math
import random
import time
from collections.abc import Iterator, Sequence

import grapevine
from Bed import holds, now
from Bed.resp import Client, Closed
from oracle import Message, Reader
from server import Server

# In one datagram, in slices, and as a transfer.
LENGTHS = {30: 150, 700: 40, 5_000: 8, 80_000: 1.5, 300_000: 0.5}
TOPICS = ["news"] * 3 + ["late", ""] + ["news"] * 3 + ["late", "", "deploy"]
# The bytes a second of a flood: half of what program.py reads.
FLOOD_RATE = 5_000_000
# A flood is sent in bursts, each with the bytes of so many seconds.
BURST_SECONDS = 0.2
# Messages above 256 KiB travel as transfers.
LARGE_LENGTHS = 300_000, 2_000_000
# The share of short messages in the bytes of mixed traffic. In a backlog, they must exceed the 16 MiB that a
# member holds back while it waits for an earlier message (Docs/limits.md, `order.holdBackBytes`).
SHORT_SHARE = 0.6
# On an overloaded machine, a cut would otherwise outlast the five minutes for which members keep messages.
FLOOD_SECONDS = 90

# The package would repeat the warnings of the agents' logs.
logging.getLogger("grapevine").disabled = True


def order(server: Server, topic: str) -> str:
    """Returns the order of PUBLISH, the default of the Python package, or that of the control socket."""
    if topic == "news" and server.kind.has_redis:
        return "causal"
    return "none" if topic in ("", "late") else "fifo"


def payload(message: Message, length: int) -> bytes:
    return (b"%d \n" % message.number).ljust(length, b"x")


def send(server: Server, topic: str, length: int) -> None:
    """Sends a message through an agent that may be ending."""
    with server.sending:
        message, is_confirmed = server.oracle.send(server.run, topic, order(server, topic)), False
        if message.order == "causal":
            with contextlib.suppress(OSError, Closed), contextlib.closing(Client(server.redis)) as client:
                is_confirmed = isinstance(client("PUBLISH", topic, payload(message, length)), int)
        else:
            request = f"broadcast {length} order={message.order}" + f" topic={topic}" * bool(topic)
            answer = server.ask(request, payload(message, length))
            is_confirmed = any("end" in line for line in answer)
        server.oracle.did_send(message, is_confirmed)


def burst(server: Server, topic: str, lengths: Sequence[int]) -> Message:
    """Sends messages in one call, and returns the last."""
    with server.sending, grapevine.connect(server.agent.control, timeout=server.cluster.timeout) as node:
        messages = [server.oracle.send(server.run, topic, order(server, topic)) for _ in lengths]
        payloads = list(map(payload, messages, lengths))
        node.broadcast(topic, *payloads, order=messages[0].order, timeout=server.cluster.timeout)
    for message in messages:
        server.oracle.did_send(message)
    return messages[-1]


def mixed_lengths(chance: random.Random, short: int) -> Iterator[int]:
    """Yields the length of a large message, then those of the short messages behind it, and so on."""
    while True:
        yield (large := int(math.exp(chance.uniform(*map(math.log, LARGE_LENGTHS)))))
        yield from itertools.repeat(short, round(large * SHORT_SHARE / (1 - SHORT_SHARE) / short))


def stream(
    server: Server, topic: str, lengths: Iterator[int], rate: float
) -> Iterator[tuple[Message, int]]:
    """Sends so many bytes a second. After each burst, it yields the last message and the bytes so far."""
    total = 0
    while True:
        start, chosen = now(), []
        while sum(chosen) < rate * BURST_SECONDS:
            chosen.append(next(lengths))
        total += sum(chosen)
        yield burst(server, topic, chosen), total
        time.sleep(max(0, start + sum(chosen) / rate - now()))


def flood(server: Server, topic: str, lengths: Iterator[int], total: int, readers: Sequence[Reader]) -> int:
    """Sends about so many bytes, and returns how many.

    It stays close to the readers, so that they keep up on a busy machine too."""
    previous: list[Message] = []
    bursts, sent, end = stream(server, topic, lengths, FLOOD_RATE), 0, now() + FLOOD_SECONDS

    def have_kept_up() -> bool:
        return not any(reader.misses(message) for reader in readers for message in previous[-4:-3])

    while sent < total:
        last, sent = next(bursts)
        previous.append(last)
        is_timely = holds(have_kept_up, end - now()) and now() <= end
        assert is_timely, f"a flood took over {FLOOD_SECONDS} s: a reader stalls, or the machine is busy"
    return sent


def publish(server: Server, chance: random.Random) -> None:
    topics, cluster = itertools.cycle(TOPICS), server.cluster
    while not server.gone.wait(cluster.interval):
        if server.is_serving and cluster.is_publishing:
            send(server, next(topics), chance.choices(list(LENGTHS), list(LENGTHS.values()))[0])


def write(server: Server, chance: random.Random) -> None:
    while not server.gone.wait(0.4):
        key = f"k-{chance.randrange(12)}"
        lifetime = chance.choice(["", "", "ephemeral", "expires=2000", "renewed=3000", None])
        if not (server.is_serving and server.cluster.is_writing):
            continue
        if lifetime is None:
            server.ask(f"tuple-remove {key}")
        else:
            server.put(key, str(chance.randrange(3)), lifetime)
