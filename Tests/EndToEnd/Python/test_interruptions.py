"""gevent and signal handlers, each in a process of its own."""

import subprocess
import sys

import pytest
from agents import PATIENCE, PythonBed, host

GREENLETS: str = """
import os, sys, time, gevent, gevent.monkey
def patch(moment):
    if moment == sys.argv[1]:
        gevent.monkey.patch_all()
def wait_for(condition):
    while not condition():
        time.sleep(0.01)

patch("before the import")
import grapevine
patch("after the import")
with grapevine.start(bind=sys.argv[2], timeout=None) as node:
    mirror, heard = node.mirror(), []
    node.put("first", "", ephemeral=True)
    node.follow(node.listen("news"), lambda event: heard.append(event[1]))
    patch("after the start")
    def work(key):
        for _ in range(10):
            node.put(key, key, ephemeral=True)
        assert node.get(key) == key.encode()
    gevent.joinall([gevent.spawn(work, str(number)) for number in range(40)], raise_error=True)
    wait_for(lambda: len(mirror) == 41)
    if not (child := os.fork()):
        wait_for(lambda: heard)
        node.broadcast("news", "once", "end")
        wait_for(lambda: b"end" in heard)
        os._exit(heard.count(b"once") - 1)
    assert os.waitpid(child, 0)[1] == 0
    os.kill(node._inner._process._child.pid, 9)
    wait_for(lambda: len(node.entries()) == 41)
"""


@pytest.mark.parametrize("moment", ["before the import", "after the import", "after the start"])
def test_gevent_may_patch_at_any_moment(bed: PythonBed, moment: str) -> None:
    program = bed.spawn(sys.executable, "-c", GREENLETS, moment, f"{host()}:7946", stderr=subprocess.PIPE)
    log: str = program.communicate(timeout=PATIENCE)[1]
    assert program.returncode == 0 and "Traceback" not in log, log


def test_a_program_that_patches_late_exits_without_close(bed: PythonBed) -> None:
    program = bed.python("""
        import gevent.monkey
        node = grapevine.connect(sys.argv[1])
        node.put("k", "", ephemeral=True)
        gevent.monkey.patch_all()
        gevent.joinall([gevent.spawn(node.put, "k", "", ephemeral=True) for _ in range(99)], raise_error=True)
        """, bed.agent().path)
    assert program.wait(PATIENCE) == 0


def test_exceptions_of_a_signal_handler_leave_the_node_and_its_tuples(bed: PythonBed) -> None:
    program = bed.python("""
        import random, signal
        def limit(*_):
            global is_due
            is_due = True
            raise KeyboardInterrupt
        signal.signal(signal.SIGALRM, limit)
        node = grapevine.connect(sys.argv[1])
        version = node.put("service", "", ephemeral=True)
        for turn in range(300):
            try:
                is_due = False
                signal.setitimer(signal.ITIMER_REAL, random.uniform(0.00001, 0.002))
                # Python discards an exception within a finalizer.
                while not is_due:
                    node.put("progress", "", ephemeral=True)
                    node.get("progress")
            except KeyboardInterrupt:
                pass
            node.remove("progress")
            assert [entry.version for entry in node.entries()] == [version]
        """, bed.agent().path)
    assert program.wait(PATIENCE) == 0


def test_a_signal_handler_writes_during_a_write(bed: PythonBed) -> None:
    program = bed.python("""
        import signal
        node, removed = grapevine.connect(sys.argv[1]), []
        signal.signal(signal.SIGALRM, lambda *_: removed.append(node.remove("service")))
        for turn in range(20):
            node.put("service", "", ephemeral=True)
            signal.setitimer(signal.ITIMER_REAL, 0.002)
            while len(removed) == turn:
                node.put("progress", "", ephemeral=True)
        assert all(removed)
        """, bed.agent().path)
    assert program.wait(PATIENCE) == 0


ON_A_LOOP: str = """
import asyncio, inspect, signal, grapevine.aio
if sys.argv[2] == "gevent":
    import gevent.monkey
    gevent.monkey.patch_all()
class Limit(Exception):
    pass
def is_within(frame, name):
    return frame and (frame.f_code.co_name == name or is_within(frame.f_back, name))
def limit(_, frame):
    # The event loops do not survive an exception in their own code.
    if frame.f_globals["__name__"].startswith("grapevine._") and is_within(frame, place) and due:
        raise due.pop()
async def done(result):
    return await result if inspect.isawaitable(result) else result
async def main():
    global place
    node = await done((grapevine if sys.argv[2] == "gevent" else grapevine.aio).connect(sys.argv[1]))
    version, mirror = await done(node.put("service", "", ephemeral=True)), await done(node.mirror())
    signal.signal(signal.SIGALRM, limit)
    signal.setitimer(signal.ITIMER_REAL, 0.0003, 0.0003)
    for place in ["put"] * 200 + ["take"]:
        due.append(Limit)
        while due:
            try:
                await done(node.put("progress", str(time.time()), ephemeral=True))
            except Limit:
                pass
        latest = await done(node.put("progress", "", ephemeral=True))
        assert [entry.version for entry in await done(node.entries())] == [latest, version]
    signal.setitimer(signal.ITIMER_REAL, 0)
    while "end" not in mirror:
        await done(node.put("end", ""))
place, due = "", []
(grapevine.finish if sys.argv[2] == "gevent" else asyncio.run)(main())
"""


@pytest.mark.parametrize("loop", ["asyncio", "gevent"])
def test_a_plain_handlers_exceptions_leave_tuples_and_mirrors_on_a_loop(bed: PythonBed, loop: str) -> None:
    assert bed.python(ON_A_LOOP, bed.agent().path, loop).wait(PATIENCE) == 0


def test_greenlets_take_turns_where_gevent_leaves_threads_alone(bed: PythonBed) -> None:
    program = bed.python("""
        import gevent.monkey
        gevent.monkey.patch_all(thread=False)
        with grapevine.connect(sys.argv[1]) as node:
            calls = [gevent.spawn(node.put, str(n), "", ephemeral=n < 9, timeout=None) for n in range(99)]
            gevent.joinall(calls, raise_error=True)
            assert len(node.entries()) == 99
        """, bed.agent().path)
    assert program.wait(PATIENCE) == 0
