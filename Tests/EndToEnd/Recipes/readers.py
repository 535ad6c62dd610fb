"""Listeners that stand still in a flood, at an agent with the manifests' memory."""

import json
import socket

from Bed import TIMEOUT, Bed, until
from memory import control_group

# The lengths of the flood's messages, and how many are sent at once.
BURSTS = [(100, 500), (10_000, 100), (100_000, 10), (1_000_000, 1)]


def connect(bed, agent, request):
    connection = bed.enter_context(socket.socket(socket.AF_UNIX))
    connection.settimeout(TIMEOUT)
    connection.connect(agent.control)
    file = bed.enter_context(connection.makefile("rwb"))
    file.write(request.encode() + b"\n")
    file.flush()
    assert json.loads(file.readline())["end"]
    return file


def has_missed(listener, count):
    """Reads until the sign of loss, or else requires all messages."""
    for _ in range(count):
        if (event := json.loads(listener.readline())["event"]) == "missed":
            return True
        assert event == "delivery"
    return False


def flood(program, topics, *options):
    """Sends 300 MB, all of which one listener must get. A hundred others read only afterwards."""
    with control_group() as group, Bed(program) as bed:
        enter = ["sh", "-c", f'echo $$ >{group}/cgroup.procs && exec "$@"', "sh"]
        source = bed.agent("source", "--no-deliveries").start()
        agent = bed.agent("agent", "--no-deliveries", *options, wrapper=enter).start(join=[source])
        until(agent.is_ready)
        stalled = [connect(bed, agent, f"listen from=now topic={number % topics}") for number in range(100)]
        reading = connect(bed, agent, "listen from=now" + "".join(f" topic={n}" for n in range(topics)))
        sender = connect(bed, source, "keep-open")
        for turn in range(100):
            for length, count in BURSTS:
                request = b"broadcast %d topic=%d order=fifo\n" % (length, turn % topics)
                sender.write((request + b"x" * length) * count)
                sender.flush()
                for _ in range(count):
                    assert b'"end":true' in (answer := sender.readline()), answer
                    line = reading.readline()
                    assert line.startswith(b'{"event":"delivery"') and len(line) > length, line[:200]
        sent = 100 // topics * sum(count for _, count in BURSTS)
        # Messages of the last topics may still fit.
        assert sum(has_missed(listener, sent) for listener in stalled) >= (100 if topics == 1 else 50)
        with open(f"/proc/{agent.process.pid}/status") as status:
            peak = next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
        assert agent.stop() == 0
        return f"{peak >> 10} MiB"


def test_listeners_of_one_topic_that_stand_still_harm_only_themselves(packages):
    return flood(packages.image / "rootfs/usr/bin/grapevine", 1)


def test_listeners_of_many_topics_that_stand_still_harm_only_themselves(packages):
    return flood(packages.image / "rootfs/usr/bin/grapevine", 100, "--redis", "unix:redis")
