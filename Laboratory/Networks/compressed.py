"""compressed.py GRAPEVINE: measures what `grapevine agent --compress` saves, between two agents on loopback.

Bytes are those of the first agent's datagrams, with 28 of headers for each. Processor time is that of both.
"""

import os
import random
import shutil
import sys
from pathlib import Path

from Bed import Agent, Bed, now, until
from Bed.system import exit_on_signals

TUPLES, LENGTH = 10_000, 10 << 20


def lines(count: int) -> list[bytes]:
    draw = random.Random(1).randrange
    form = (b'{"time":"2026-12-21T03:%02d:%02d.%03dZ","level":"info","service":"orders","request":"%08x",'
            b'"user":%d,"path":"/orders/%d/items","status":200,"milliseconds":%d}')
    return [form % tuple(map(draw, (60, 60, 1000, 1 << 31, 100_000, 100_000, 500))) for _ in range(count)]


def readings(*agents: Agent) -> list[float]:
    """Returns the first agent's bytes, the time, and the agents' processor time (proc(5))."""
    sent = agents[0].request("counters")["transport"]
    ticks = [Path(f"/proc/{agent.process.pid}/stat").read_text().split()[13:15] for agent in agents]
    busy = sum(int(user) + int(system) for user, system in ticks) / os.sysconf("SC_CLK_TCK")
    return [sent["bytesSent"] + 28 * sent["datagramsSent"], now(), busy]


def measure(program: str, load: bytes | Path, *options: str) -> list[float]:
    """Sends a message, or the tuples of a data directory to a newcomer. Returns the rise of the readings."""
    with Bed(program) as bed:
        first, second = bed.agent("first", "--data", "data", *options), bed.agent("second", *options)
        if isinstance(load, Path):
            # Tuples from its disk are not also among the messages that it keeps for newcomers.
            shutil.copytree(load, first.home / "data")
            until(first.start().is_ready)
            before = readings(first)
            second.start(join=[first])
            until(lambda: second.is_ready() and second.request("tuple-count")["count"] == TUPLES)
        else:
            until(second.start("--no-deliveries", join=[first.start()]).is_ready)
            before = readings(first, second)
            first.request(f"broadcast {len(load)}", load)
            until(lambda: int(second.request("counters")["transfersReceived"]) == 1)
        return [end - begin for begin, end in zip(before, readings(first, second))]


def main(program: str) -> None:
    exit_on_signals()
    with Bed(program) as bed:
        writer = bed.agent("first", "--data", "data").start()
        until(writer.is_ready)
        for number, line in enumerate(lines(TUPLES)):
            writer.request(f"tuple-put job/{number} {len(line)} no-wait", line)
        writer.stop()
        loads: dict[str, bytes | Path] = {
            "text": b"\n".join(lines(80_000))[:LENGTH], "tuples": writer.home / "data",
            "random": os.urandom(LENGTH)}
        print(f"{'what':8} {'option':10} {'bytes':>12} {'at 500KB/s':>12} {'processor':>12}")
        for name, load in loads.items():
            for options in (), ("--compress",):
                sent, _, busy = measure(program, load, *options)
                _, seconds, _ = measure(program, load, *options, "--rate-limit", "500KB/s")
                print(f"{name:8} {''.join(options) or '-':10} {sent:12} {seconds:10.2f} s {busy:10.2f} s")


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) == 2 else sys.exit(__doc__))
