"""Requests to roles during deploys, crashes and partitions, with real processes."""

import asyncio
import contextlib
import itertools
import os
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from agents import PATIENCE, until

import grapevine
import grapevine.aio

# Each server logs the requests that it runs, takes as long as their key says, and replies with its name.
COMMON = """
import asyncio, signal, grapevine.aio
path, name, limit = sys.argv[1:]
log = os.open("ran", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
def begin(request):
    os.write(log, request.data + b"\\n")
    return 600 if request.key == "hang" else 0.02
"""
SERVERS = {
    "threads": COMMON + """
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
grapevine.connect(path).serve("work", lambda request: time.sleep(begin(request)) or name, limit=int(limit))
print("serving")
time.sleep(600)
""",
    "asyncio": COMMON + """
async def main():
    stopped = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stopped.set)
    node = await grapevine.aio.connect(path)
    await node.serve("work", lambda request: asyncio.sleep(begin(request), name), limit=int(limit))
    print("serving")
    await stopped.wait()
asyncio.run(main())
""",
}


def start(bed, agent, kind="threads", limit=2):
    server = bed.python(SERVERS[kind], agent.path, agent.name, str(limit))
    assert server.stdout.readline() == "serving\n"
    return server


def ran(bed):
    return (bed.home / "ran").read_text().split()


def hosts(node):
    """Returns the hosts of some keys; an error stands for itself."""
    def host(number):
        try:
            return node.request("work", "", key=str(number), within=1).decode()
        except grapevine.RequestError as error:
            return error.reason
    with ThreadPoolExecutor(8) as threads:
        return list(threads.map(host, range(40)))


@contextlib.contextmanager
def load(bed, agents):
    """Sends more requests than the servers have room for, and checks that each ran once and succeeded."""
    numbers, sent, errors, is_over = itertools.count(), [], [], threading.Event()

    def requests():
        while not is_over.is_set():
            sent.append(number := next(numbers))
            yield str(number), str(number) if number % 2 else None

    def with_thread(path):
        with grapevine.connect(path) as node:
            for data, key in requests():
                try:
                    node.request("work", data, key=key)
                except grapevine.Error as error:
                    errors.append(error)

    async def with_tasks(path):
        async def repeat():
            for data, key in requests():
                try:
                    await node.request("work", data, key=key)
                except grapevine.Error as error:
                    errors.append(error)

        async with await grapevine.aio.connect(path) as node:
            await asyncio.gather(*[repeat() for _ in range(4)])

    with ThreadPoolExecutor(2 * len(agents)) as threads:
        callers = [threads.submit(with_thread, agent.path) for agent in agents]
        callers += [threads.submit(asyncio.run, with_tasks(agent.path)) for agent in agents]
        try:
            until(lambda: len(sent) > 100)
            yield
        finally:
            is_over.set()
    assert [caller.result() for caller in callers] and not errors
    assert sorted(map(int, ran(bed))) == sorted(sent)
    print(len(sent), "requests")


def cluster(bed, kind="threads", **settings):
    agents = [bed.agent(**settings) for _ in range(3)]
    servers = [start(bed, agent, kind) for agent in agents]
    for agent in agents:
        with grapevine.connect(agent.path) as node:
            until(lambda: set(hosts(node)) == {"m1", "m2", "m3"})
    return agents, servers


@pytest.mark.parametrize("kind", SERVERS)
def test_a_rolling_deploy_of_programs_fails_no_request(bed, kind):
    agents, servers = cluster(bed, kind)
    with load(bed, agents):
        for agent, old in zip(agents, servers):
            old.terminate()
            assert old.wait(PATIENCE) == 0
            # The second replacement overlaps with its predecessor.
            old = start(bed, agent, kind)
            start(bed, agent, kind)
            old.terminate()
            assert old.wait(PATIENCE) == 0


@pytest.mark.parametrize("kind", SERVERS)
def test_a_rolling_deploy_of_agents_fails_no_request(bed, kind):
    agents, _ = cluster(bed, kind)
    with load(bed, agents):
        for agent in agents:
            assert agent.stop() == 0
            agent.start()
            with grapevine.connect(agent.path) as node:
                until(lambda: set(hosts(node)) == {"m1", "m2", "m3"})


def test_a_killed_program_fails_only_the_request_that_it_had_received(bed):
    one, two = bed.agent(), bed.agent()
    victim = start(bed, one, limit=1)
    with grapevine.connect(one.path) as node, ThreadPoolExecutor() as threads:
        received = threads.submit(node.request, "work", "received", key="hang")
        until(lambda: ran(bed))
        waiting = threads.submit(node.request, "work", "waiting")
        time.sleep(0.3)
        start(bed, two)
        victim.kill()
        assert isinstance(received.exception(), grapevine.HostLost)
        assert waiting.result() == b"m2" and ran(bed) == ["received", "waiting"]
        until(lambda: node.owners("key", role="work", count=2) == ["m2"])


def test_only_the_keys_of_a_killed_agent_move_and_its_program_serves_again(bed):
    agents, _ = cluster(bed)
    with grapevine.connect(agents[0].path) as node:
        before = hosts(node)
        agents[2].stop(signal.SIGKILL)
        until(lambda: set(hosts(node)) == {"m1", "m2"})
        assert all(old in (new, "m3") for old, new in zip(before, hosts(node)))
        agents[2].start()
        until(lambda: set(hosts(node)) == {"m1", "m2", "m3"})


def test_a_request_is_not_repeated_after_the_callers_agent_is_killed(bed):
    one, two = bed.agent(), bed.agent()
    start(bed, two)

    async def with_loop():
        async with await grapevine.aio.connect(one.path) as node:
            await node.request("work", "loop", key="hang")

    with grapevine.connect(one.path) as node, ThreadPoolExecutor() as threads:
        until(lambda: set(hosts(node)) == {"m2"})
        calls = [threads.submit(node.request, "work", "thread", key="hang")]
        calls.append(threads.submit(asyncio.run, with_loop()))
        until(lambda: len(ran(bed)) == 2)
        one.stop(signal.SIGKILL)
        assert [type(call.exception()) for call in calls] == [grapevine.Unconfirmed] * 2
        with pytest.raises(grapevine.Unavailable):
            node.request("work", "", within=0.2)


def test_each_side_of_a_partition_serves_all_keys_until_it_heals(bed):
    agents, _ = cluster(bed, env={**os.environ, "GRAPEVINE_PLAYGROUND": "1"})
    *majority, alone = agents
    with grapevine.connect(agents[0].path) as many, grapevine.connect(alone.path) as one:
        before = hosts(many)
        alone.request("deaf " + " ".join(agent.address for agent in majority))
        for agent in majority:
            agent.request(f"deaf {alone.address}")
        until(lambda: set(hosts(many)) == {"m1", "m2"} and set(hosts(one)) == {"m3"})
        for agent in agents:
            agent.request("deaf")
        until(lambda: hosts(many) == hosts(one) == before)
