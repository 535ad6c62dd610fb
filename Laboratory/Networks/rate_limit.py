"""Measures what `grapevine agent --rate-limit` lets out of a host, and the delay of urgent messages.

Four agents are at one switch. The first has a limit, and the kernel counts what it sends.
"""

import re
import signal
import statistics
import sys
import threading
import time

from agents import Peer
from Bed import Bed, Host, Switch, beside, holds, now, until
from claims import Claims, show


def record(host: Host, samples: list[tuple[float, int]], end: threading.Event) -> None:
    while not samples or not end.wait(0.02):
        samples.append((now(), host.bytes_sent()))


def urgent_ms(sender: Peer, receivers: list[Peer], text: str) -> float:
    """Returns the time from the start of `grapevine send` to the delivery at the last agent."""
    def arrival(agent: Peer) -> float | None:
        return next((event["time"] for event in agent.new_events() if event.get("payload") == text), None)

    begin = 1e3 * time.time()
    sender.run("send", "--urgent", text)
    return max(until(lambda: arrival(agent), "an urgent message arrives", 60) for agent in receivers) - begin


def claims(bed: Bed, switch: Switch) -> Claims:
    hosts, settings = [switch.add_host(f"10.77.1.{number}") for number in range(1, 5)], bed.folder / "limit"
    settings.write_text("rate-limit 100KB/s\n")
    sender = Peer(bed, hosts[0]).start("--config", settings)
    receivers = [Peer(bed, host).start(join=[sender]) for host in hosts[1:]]
    until(lambda: all(agent.is_connected() for agent in receivers), "all have joined", 30)

    print("10,000 messages of 100 bytes at --rate-limit 100KB/s")
    samples: list[tuple[float, int]] = []
    recorder = beside(record, hosts[0], samples, end := threading.Event())
    sender.write(b"".join(b"%d %094d\n" % (line, 0) for line in range(10_000, 20_000)))
    for number, agent in enumerate(receivers, 2):
        yield (holds(lambda: agent.output().count('"event":"delivery"') >= 10_000, 120, step=0.1),
               f"agent {number} was delivered {len(agent.events('delivery'))} messages")
    end.set()
    recorder.join()
    most = max(later - sent for at, sent in samples for then, later in samples if 0 <= then - at <= 1)
    mean = (samples[-1][1] - samples[0][1]) / (samples[-1][0] - samples[0][0])
    yield most <= 100_000, f"{most} bytes in the fullest second, {mean:.0f} on average"
    alarms = [line for each in bed.agents for line in each.output().splitlines()
              if re.search('"change":"(suspected|failed)"|"event":"gap"', line)]
    yield not alarms, "\n".join(["nobody was suspected, nothing was lost", *alarms])

    print("Urgent messages while 64 MiB are under way at 1 MB/s")
    settings.write_text("rate-limit 1MB/s\n")
    sender.process.send_signal(signal.SIGHUP)
    until(lambda: sender.events("reloaded"), "the agent reloads its settings", 30)
    idle = statistics.median(urgent_ms(sender, receivers, f"idle {turn}") for turn in range(15))
    sender.broadcast(67_000_000)
    time.sleep(3)
    busy = statistics.median(urgent_ms(sender, receivers, f"busy {turn}") for turn in range(15))
    print(f"  {busy:.0f} ms until the last agent has one, with the start of the command; "
          f"{idle:.0f} ms with nothing under way")


if __name__ == "__main__":
    sys.exit(show(claims, "ip"))
