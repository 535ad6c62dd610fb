"""When nodes, mirrors, streams and followers end, and what they free."""

import asyncio
import sys
import threading
import time
from unittest.mock import AsyncMock

import pytest
from agents import PATIENCE, PythonBed, host, until

import grapevine
import grapevine.aio
from grapevine._blocking import BlockingRunner, finish
from grapevine._followers import Followers


def test_closed_and_dropped_objects_free_their_descriptors_and_threads(bed: PythonBed) -> None:
    program = bed.python("""
        import asyncio, gc, threading, grapevine.aio
        gc.disable()
        grapevine._node._RELEASE_TIMEOUT = grapevine.TIMEOUT
        def files():
            return len(os.listdir("/proc/self/fd"))
        before = files()
        for opening in [lambda: grapevine.connect(sys.argv[1])] * 20 + [
            lambda: grapevine.start(bind=sys.argv[2])
        ]:
            with opening() as node:
                kept = node.mirror(), node.listen(), node.put("k", "", ephemeral=True)
                node.follow(node.watch(), id)
            assert files() == before
        async def main():
            before = files()
            async with await grapevine.aio.connect(sys.argv[1]) as node:
                kept = await node.mirror(), await node.listen(), await node.put("k", "", ephemeral=True)
            assert files() == before
        asyncio.run(main())
        for use in "get", "mirror", "listen":
            getattr(grapevine.connect(sys.argv[1]), use)("k")
        while files() > before or threading.active_count() > 1:
            time.sleep(0.01)
        """, bed.agent().path, f"{host()}:7946")
    assert program.wait(PATIENCE) == 0


def test_a_dropped_node_continues_to_hold_and_to_follow(bed: PythonBed) -> None:
    agent = bed.agent()
    program = bed.python("""
        import gc
        grapevine.connect(sys.argv[1]).put("held", "", ephemeral=True)
        mirror = grapevine.connect(sys.argv[1]).mirror()
        node, seen = grapevine.connect(sys.argv[1]), []
        node.follow(node.watch("flag"), seen.append)
        del node
        print(gc.collect())
        while not seen or "flag" not in mirror:
            time.sleep(0.01)
        """, agent.path)
    assert program.stdout.readline()
    agent.stop()
    agent.start()
    until(lambda: "held" in agent.tuples())
    agent.request("tuple-put flag 0")
    assert program.wait(PATIENCE) == 0


@pytest.mark.parametrize("kind", ["slow", "stuck", "closing"])
def test_close_waits_a_bounded_time_for_functions_of_other_threads(
    bed: PythonBed, kind: str, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("grapevine._followers._CLOSE_TIMEOUT", 0.1 if kind == "stuck" else PATIENCE)
    node, begun, free, done = grapevine.connect(bed.agent().path), threading.Event(), threading.Event(), []
    actions = {
        "slow": lambda: time.sleep(0.2) or node.get("1"), "stuck": lambda: free.wait(PATIENCE),
        "closing": node.close}
    for key in "12":
        node.put(key, "on")
    node.follow(node.watch(), lambda _: (begun.set(), done.append(actions[kind]())))
    assert begun.wait(PATIENCE) and until(lambda: done or kind != "closing")
    node.close(timeout=None)
    assert done[:1] == {"slow": [b"on"], "stuck": [], "closing": [None]}[kind]
    assert ("still runs" in caplog.text) == (kind == "stuck")
    free.set()


def test_a_stuck_function_leaves_time_for_the_agents_handover(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("grapevine._followers.wait_until", wait := AsyncMock())
    finish(Followers(BlockingRunner()).stop(time.monotonic() + 4))
    assert wait.await_args.args[2] <= time.monotonic() + 2


def test_a_mirror_is_stale_after_its_block_and_on_a_stopped_loop(bed: PythonBed) -> None:
    with grapevine.connect(bed.agent().path) as node:
        with node.mirror() as mirror:
            until(lambda: not mirror.is_stale)
        assert mirror.is_stale
    with asyncio.Runner() as loop:
        other = loop.run(grapevine.aio.connect(node.path))
        assert loop.run(other.mirror()).is_stale
        loop.run(other.close())


def test_a_follower_can_stay_out_of_forks(bed: PythonBed) -> None:
    program = bed.python("""
        node, here, everywhere = grapevine.connect(sys.argv[1]), [], []
        node.follow(stream := node.watch(), here.append, in_forks=False)
        node.follow(node.watch(), everywhere.append)
        child = os.fork()
        node.put("k", "")
        while not everywhere or child and not here:
            time.sleep(0.01)
        assert os.wait()[1] == 0 if child else list(stream) == here == []
        """, bed.agent().path)
    assert program.wait(PATIENCE) == 0


def test_a_follower_outlasts_any_exception(bed: PythonBed, caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        async with await grapevine.aio.connect(node.path) as other:
            (cancelled := asyncio.Future()).cancel()
            other.follow(await other.watch(), lambda _: cancelled)
            await asyncio.to_thread(until, lambda: caplog.text.count("has failed") == 4)

    with grapevine.connect(bed.agent().path) as node:
        for key in "12":
            node.put(key, "")
        node.follow(node.watch(), sys.exit)
        asyncio.run(main())


def test_an_interrupted_call_of_mirror_leaves_no_thread(bed: PythonBed) -> None:
    program = bed.python("""
        import contextlib, threading
        node, start = grapevine.connect(sys.argv[1]), threading.Thread.start
        threading.Thread.start = lambda thread: start(thread) or sys.exit()
        with contextlib.suppress(SystemExit):
            node.mirror()
        while threading.active_count() > 2:
            time.sleep(0.01)
        """, bed.agent().path)
    assert program.wait(PATIENCE) == 0
