"""Servers that fork, signals, and exits. The fixture checks that no process or file stays."""

import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

import pytest
from agents import PATIENCE, host, once_served, until

import grapevine

APPLICATION = """
import json, os, grapevine
node = {opening}
flags, heard = node.mirror("flags/"), []
node.follow(node.listen("news"), lambda event: isinstance(event, grapevine.Loss) or heard.append(1))

def application(environment, respond):
    node.put(f"worker/{{os.getpid()}}", "", ephemeral=True)
    respond("200 OK", [])
    return [json.dumps([os.getpid(), flags.get("f", b"").decode(), len(heard), flags.is_stale]).encode()]
"""
ASYNCIO_APPLICATION = """
import json, os, grapevine.aio
heard = []

async def application(scope, receive, send):
    global node, flags
    if scope["type"] == "lifespan":
        await receive()
        async with await grapevine.aio.connect() as node:
            flags = await node.mirror("flags/")
            node.follow(await node.listen("news"), heard.append)
            await send({"type": "lifespan.startup.complete"})
            await receive()
        return await send({"type": "lifespan.shutdown.complete"})
    await node.put(f"worker/{os.getpid()}", "", ephemeral=True)
    await send({"type": "http.response.start", "status": 200})
    body = json.dumps([os.getpid(), flags.get("f", b"").decode(), len(heard), flags.is_stale])
    await send({"type": "http.response.body", "body": body.encode()})
"""


@pytest.mark.parametrize("server", ["gunicorn", "preload", "preload and start", "uvicorn"])
def test_each_worker_of_a_server_follows_flags_and_ends_its_tuples(bed, monkeypatch, server):
    agent, address = bed.agent(), host()
    monkeypatch.setenv("GRAPEVINE_AGENT", agent.path)
    opening = "grapevine.connect()"
    if "start" in server:
        opening = f"grapevine.start(bind='{address}:7946', join='{agent.address}')"
    text = ASYNCIO_APPLICATION if server == "uvicorn" else APPLICATION.format(opening=opening)
    (bed.home / "shop.py").write_text(text)
    words = ["gunicorn", "--bind", f"{address}:8000", "--timeout=600", *["--preload"] * ("preload" in server)]
    if server == "uvicorn":
        words = ["uvicorn", "--host", address, "--port", "8000"]
    master = bed.spawn(sys.executable, "-m", *words, "--workers", "2", "shop:application")
    opener, workers = urllib.request.build_opener(urllib.request.ProxyHandler({})), {}

    def get():
        with opener.open(f"http://{address}:8000", timeout=PATIENCE) as response:
            process, *workers[process] = json.load(response)
        return process

    def all_see(condition):
        # While one worker is stopped, the other one answers.
        os.kill(first := get(), signal.SIGSTOP)
        until(lambda: "(stopped)" in Path(f"/proc/{first}/status").read_text())
        get()
        os.kill(first, signal.SIGCONT)
        return all(condition(*state) for state in workers.values())

    until(once_served(lambda: all_see(lambda flag, heard, is_stale: not is_stale)))
    with grapevine.connect() as node:
        node.put("flags/f", "on")
        until(lambda: node.broadcast("news", "") or all_see(lambda flag, heard, _: flag == "on" and heard))
        until(lambda: len(node.entries("worker/")) == 2)
        killed, living = workers
        os.kill(killed, signal.SIGKILL)
        until(lambda: [entry.key for entry in node.entries("worker/")] == [f"worker/{living}"])
        master.terminate()
        master.wait(PATIENCE)
        until(lambda: not node.entries("worker/"))


@pytest.mark.parametrize("method", ["fork", "spawn", "forkserver"])
def test_a_pool_of_processes_uses_the_parents_agent(bed, method):
    (bed.home / "pool.py").write_text(f"""
import multiprocessing, grapevine
node = None
def work(path, number):
    global node
    node = node or grapevine.connect(path)
    node.put(str(number), str(number))
    return node.get(str(number))
if __name__ == "__main__":
    node = grapevine.start(bind="{host()}:7946")
    node.put("parent", "", ephemeral=True)
    with multiprocessing.get_context("{method}").Pool(3) as pool:
        assert pool.starmap(work, [(node.path, n) for n in range(100)]) == [b"%d" % n for n in range(100)]
        assert len(node.entries()) == 101
        address = node.members()[0].address
        node.close()
        grapevine.start(bind=address).close()
""")
    assert bed.spawn(sys.executable, "pool.py").wait(PATIENCE) == 0


def test_a_fork_inherits_no_tuple_and_gets_a_loss(bed):
    agent = bed.agent()
    parent = bed.python("""
        node = grapevine.connect(sys.argv[1])
        node.put("parent", "", ephemeral=True)
        news = node.listen("news")
        if os.fork() == 0:
            node.put("child", "", ephemeral=True)
            print(type(news.next()).__name__)
        input()
        """, agent.path)
    assert parent.stdout.readline() == "Loss\n" and len(agent.tuples()) == 2
    parent.kill()
    until(lambda: agent.tuples() == {"child": ""})


def test_a_daemon_keeps_and_restarts_the_agent_of_its_parent(bed):
    agent = bed.agent()
    parent = bed.python(f"""
        node = grapevine.start(bind="{host()}:7946", name="own", join=sys.argv[1])
        if os.fork() == 0:
            node.put("daemon", "", ephemeral=True)
            print(node.path)
            sys.stdin.read()
        """, agent.address)
    path, agent.path = agent.path, parent.stdout.readline().strip()
    assert parent.wait(PATIENCE) == 0
    before, agent.path = agent.ask("info")[-1], path
    os.kill(before["process"], signal.SIGKILL)
    until(lambda: before["member"] not in agent.ask("tuple-get daemon")[0].get("version", before["member"]))


@pytest.mark.parametrize("wait", ["next(node.listen())", "node.ask('', within=600)"])
def test_ctrl_c_interrupts_a_wait_and_leaves_the_node_usable(bed, wait):
    program = bed.python(f"""
        with grapevine.start(bind="{host()}:0", join=sys.argv[1]) as node:
            node.put("held", "yes", ephemeral=True)
            try:
                print("waiting")
                {wait}
                time.sleep(600)
            except KeyboardInterrupt:
                print(node.get("held"))
        """, bed.agent().address, start_new_session=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
    assert program.stdout.readline() == "waiting\n"
    time.sleep(0.3)
    os.killpg(program.pid, signal.SIGINT)
    assert program.stdout.read() == "b'yes'\n" and program.wait(PATIENCE) == 0


@pytest.mark.parametrize("end", ["pass", "os._exit(0)", "os.kill(os.getpid(), 9)"])
def test_an_exit_without_close_hands_the_last_messages_over(bed, end):
    agent = bed.agent()
    with grapevine.connect(agent.path) as node:
        news = node.listen("news")
        program = bed.python(f"""
            node = grapevine.start(bind="{host()}:0", join=sys.argv[1])
            node.mirror()
            node.broadcast("news", *map(str, range(1000)))
            {end}
            """, agent.address, stderr=subprocess.PIPE)
        assert [int(news.next(PATIENCE).data) for _ in range(1000)] == list(range(1000))
        assert "Traceback" not in program.stderr.read()
        until(lambda: len(node.members()) == 1)
