"""Presence with real agents and processes."""

import asyncio
import contextlib
import os
import signal
import threading

import pytest
from agents import PATIENCE, Member, until
from Bed.network import Switch
from page import blocks, run

import grapevine
import grapevine.aio

SERVER = """
    connection = grapevine.connect(sys.argv[1]).presence("lobby").track(sys.argv[2], {"at": sys.argv[3]})
    print("tracked")
    input()
"""


def following(changes):
    change = changes.next(PATIENCE)
    return change.kind, change.user, change.metadata


def test_a_user_is_online_until_the_last_connection_ends(pair):
    here, there = (node.presence("lobby") for node in pair)
    first = here.track("ann", {"tab": "1"})
    changes = here.changes()
    assert following(changes) == ("joined", "ann", [{"tab": "1"}])
    with there.track("ann", {"tab": "2"}) as second:
        assert following(changes) == ("updated", "ann", [{"tab": "1"}, {"tab": "2"}])
        first.update({"tab": "1"})
        second.update({"tab": "3"})
        assert following(changes) == ("updated", "ann", [{"tab": "1"}, {"tab": "3"}])
        first.untrack()
        assert following(changes) == ("updated", "ann", [{"tab": "3"}])
    assert following(changes) == ("left", "ann", [{"tab": "3"}])
    second.update({"tab": "4"})
    second.untrack()
    assert there.list() == {}


def test_names_may_be_any_text_and_need_no_thread_or_socket_each(bed):
    texts = ["", "/", "a", "a/", "a/b", "\0", "\xe9", "e\u0301", "\u0301", "1:a,", "x" * 999]
    with grapevine.connect(bed.agent().path) as node:
        changes = node.watch_presence()
        before = threading.active_count() + len(os.listdir("/dev/fd"))
        connections = [node.presence(room).track(user, {room: user}) for room in texts for user in texts]
        assert threading.active_count() + len(os.listdir("/dev/fd")) < before + 10
        for room in texts:
            assert list(node.presence(room).list().items()) == [(u, [{room: u}]) for u in sorted(texts)]
        joined = {changes.next(PATIENCE)[:3] for _ in connections}
        assert joined == {("joined", room, user) for room in texts for user in texts}
        with pytest.raises(TypeError, match="must be text"):
            node.presence("a").track("ann", {"age": 7})


def test_the_format_is_that_of_swift_and_other_values_are_ignored(bed):
    prefix = "presence/1ccae3b6ef72f533/"
    with grapevine.connect(bed.agent().path) as node:
        room = node.presence("lobby")
        with room.track("zo\xeb", {"tab": "1", "status": "away"}):
            entry, = node.entries(prefix)
            assert entry.value.decode() == "5:lobby,4:zo\xeb,6:status,4:away,3:tab,1:1,"
            assert len(entry.key) == len(prefix) + 32 and entry.is_ephemeral
            values = [
                b"", b"5", b"5:lobby,", b"5:other,1:a,", b"5:lobby,1:a", b"5:lobby,2:a,", b"5:lobby,1:a,1:k,",
                b"5:lobby,+1:a,", b"5:lobby,1:\xff,", b"5:lobby,1:a,x"]
            node.put_many({f"{prefix}{index}": value for index, value in enumerate(values)})
            changes = room.changes()
            assert list(room.list()) == ["zo\xeb"] == [changes.next(PATIENCE).user]
        assert changes.next(PATIENCE).kind == "left"


def test_released_connections_and_cancelled_calls_leave_no_user(bed):
    agent = bed.agent()

    async def main():
        async with await grapevine.aio.connect(agent.path) as node:
            room = node.presence("lobby")
            connections = await asyncio.gather(*[room.track(f"user {number}") for number in range(600)])
            async with await room.track("ann"):
                with agent.paused():
                    calls = list(map(asyncio.create_task, [room.track("bob"), connections[0].untrack()]))
                    await asyncio.sleep(0.2)
                    for call in calls:
                        call.cancel()
                    await asyncio.wait(calls)
                del connections[1:]
                while list(await room.list()) != ["ann"]:
                    await asyncio.sleep(0.05)

    asyncio.run(asyncio.wait_for(main(), PATIENCE))


def test_a_fork_does_not_end_the_connections_of_its_parent(bed):
    program = bed.python("""
        room = grapevine.connect(sys.argv[1]).presence("lobby")
        connection = room.track("ann")
        if not os.fork():
            connection.untrack()
            os._exit(0)
        os.wait()
        print(*room.list())
    """, bed.agent().path)
    assert program.stdout.readline() == "ann\n"


def test_ended_connections_do_not_fill_the_map_and_a_full_map_is_an_error(bed):
    first, second = (bed.agent("--tuple-limit", "100") for _ in range(2))
    with grapevine.connect(first.path) as one, grapevine.connect(second.path) as two:
        room = one.presence("lobby")
        for _ in range(1_000):
            room.track("ann").untrack()
        connections = []
        with pytest.raises(grapevine.Error, match="full"):
            for _ in range(101):
                connections.append(room.track("bob"))
        until(lambda: two.presence("lobby").list() == {"bob": [{}] * 100})


def test_lists_are_right_after_a_process_and_an_agent_are_killed(bed):
    first, second = bed.agent(), bed.agent()
    servers = []
    for agent, name in (first, "1"), (second, "2"):
        servers.append(bed.python(SERVER, agent.path, "ann", name))
        assert servers[-1].stdout.readline() == "tracked\n"
    with grapevine.connect(first.path) as node:
        room = node.presence("lobby")
        until(lambda: room.list() == {"ann": [{"at": "1"}, {"at": "2"}]})
        changes = room.changes()
        assert following(changes)[0] == "joined"
        servers[0].kill()
        assert following(changes) == ("updated", "ann", [{"at": "2"}])
        second.stop(signal.SIGKILL)
        assert following(changes) == ("left", "ann", [{"at": "2"}])
        second.start()
        assert following(changes) == ("joined", "ann", [{"at": "2"}])


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])
def test_connections_and_followers_survive_a_restart_of_their_agent(bed, number):
    agent = bed.agent()
    with grapevine.connect(agent.path) as node:
        room, online = node.presence("lobby"), {}
        ann, bob = room.track("ann"), room.track("bob")
        node.follow(room.changes(), lambda change: online.update({change.user: change.kind != "left"}))
        ann.update({"status": "away"})
        until(lambda: online == {"ann": True, "bob": True})
        agent.stop(number)
        bob.untrack(timeout=0.1)
        agent.start()
        until(lambda: room.list() == {"ann": [{"status": "away"}]} and online == {"ann": True, "bob": False})


@pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")
def test_lists_are_right_during_and_after_a_partition(bed):
    switch, keys = Switch(bed), bed.home / "keys"
    assert bed.spawn(bed.program, "keygen", keys).wait(PATIENCE) == 0
    hosts = [switch.add_host(f"10.77.0.{number}") for number in (1, 2)]
    # The small map makes the members evict the tombstones of the partition.
    options = "--tuple-limit", "100", "--keys", keys
    agents = [Member(bed, host.name, *options, host=host).start() for host in hosts]
    with contextlib.ExitStack() as stack:
        here, there = (stack.enter_context(grapevine.connect(a.path)).presence("lobby") for a in agents)
        ann, bob, eve = here.track("ann"), there.track("bob"), there.track("eve")
        until(lambda: len(here.list()) == len(there.list()) == 3)
        for host in hosts:
            host.drop("meta l4proto udp")
        until(lambda: list(here.list()) == ["ann"] and list(there.list()) == ["bob", "eve"])
        eve.untrack()
        bob.update({"status": "away"})
        for _ in range(300):
            there.track("guest").untrack()
        for host in hosts:
            host.drop(None)
        until(lambda: here.list() == there.list() == {"ann": [{}], "bob": [{"status": "away"}]})
        ann.untrack()


def test_the_sample_of_the_page_runs(bed, monkeypatch):
    monkeypatch.setenv("GRAPEVINE_AGENT", bed.agent().path)
    run(*blocks("Docs/presence.md", "python"))
