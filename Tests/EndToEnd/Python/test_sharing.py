"""Calls of `start` that share an agent. The fixture checks that no process stays."""

import json
import os
import signal
import socket
import subprocess
import sys
import urllib.request
from pathlib import Path
from typing import Any

import pytest
from agents import PATIENCE, PythonBed, host, once_served, until

import grapevine


def info(path: str) -> dict[str, Any]:
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as lines:
        connection.settimeout(PATIENCE)
        connection.connect(path)
        connection.sendall(b"info\n")
        if not (answer := list(lines)):
            raise ConnectionError("the agent has exited")
        return json.loads(answer[-1])


def test_racing_starts_share_an_agent_that_any_survivor_restarts(bed: PythonBed) -> None:
    address: str = f"{host()}:7946"
    programs = [bed.python("""
        print("imported")
        input()
        with grapevine.start(bind=sys.argv[1], timeout=None) as node:
            node.put(str(os.getpid()), "", ephemeral=True)
            print(node.path)
            input()
        """, address) for _ in range(5)]
    assert all(program.stdout.readline() for program in programs)
    for program in programs:
        print(file=program.stdin, flush=True)
    path, = {program.stdout.readline().strip() for program in programs}
    agent: int = info(path)["process"]
    status: str = Path(f"/proc/{agent}/status").read_text()
    starter, closer, *others = sorted(programs, key=lambda each: f"PPid:\t{each.pid}\n" not in status)
    starter.kill()
    closer.communicate("\n", PATIENCE)
    until(lambda: info(path)["tuples"] == 3)
    assert closer.returncode == 0 and info(path)["process"] == agent
    os.kill(agent, signal.SIGKILL)
    with grapevine.connect(path, timeout=PATIENCE) as node:
        until(lambda: len(node.entries()) == 3 and info(path)["process"] != agent)
    for program in others:
        program.kill()
    until(lambda: not os.path.exists(path))


def test_the_last_close_ends_the_agent_and_a_restart_finds_its_data(
    bed: PythonBed, monkeypatch: pytest.MonkeyPatch
) -> None:
    (config := bed.home / "config").write_text(f"bind {host()}:7946\n")
    monkeypatch.chdir(bed.home)
    with grapevine.start(config=config, data="data", tag={"a": 1, "b": 2}) as first:
        first.put("flag", "on")
        monkeypatch.chdir(bed.home / "bin")
        second = grapevine.start(tag=["b=2", "a=1"], data=Path("data"), config=config, compress=False)
    with second:
        os.kill(info(second.path)["process"], signal.SIGKILL)
        assert second.get("flag", timeout=PATIENCE) == b"on"
        agent: int = info(second.path)["process"]
    assert not os.path.exists(f"/proc/{agent}") and os.listdir(bed.home / "run/grapevine") == ["start.lock"]


def test_other_options_are_named_and_another_address_is_free(bed: PythonBed) -> None:
    address: str = host()
    with grapevine.start(bind=f"{address}:7946", name="a") as node:
        with pytest.raises(grapevine.Error, match=r"\(name is a there, and b here\): only"):
            grapevine.start(bind=f"{address}:7946", name="b", topic="news")
        with grapevine.start(bind=f"{host()}:7946", name="b") as other:
            assert [each.members()[0].name for each in (node, other)] == ["a", "b"]


def test_a_start_waits_for_an_agent_that_leaves(bed: PythonBed) -> None:
    address: str = f"{host()}:7946"
    program = bed.python(
        "print(grapevine.start(bind=sys.argv[1], name='old').path); input()", address,
        start_new_session=True)
    os.kill(agent := info(program.stdout.readline().strip())["process"], signal.SIGSTOP)
    program.kill()
    program.wait(PATIENCE)
    with grapevine.start(bind=f"{host()}:0"), pytest.raises(grapevine.Unavailable, match="has not left"):
        grapevine.start(bind=address, name="new", timeout=0.2)
    os.kill(agent, signal.SIGCONT)
    with grapevine.start(bind=address, name="new", timeout=PATIENCE) as node:
        assert node.members()[0].name == "new"


def test_searches_find_a_started_agent_unless_another_one_runs(bed: PythonBed) -> None:
    def finds(name: str) -> bool:
        output: str = subprocess.check_output([bed.program, "members", "--agent=7003"], text=True)
        with grapevine.connect(7003) as node:
            return node.members()[0].name == name and name in output

    with grapevine.start(bind=f"{host()}:7003", name="started"):
        assert finds("started")
        bed.spawn(bed.program, "agent", "--name", "service", "--bind", f"{host()}:7003")
        until(lambda: finds("service"))


def test_a_reloader_keeps_its_agent(bed: PythonBed) -> None:
    address: str = host()
    (source := bed.home / "shop.py").write_text(f"""
import os, grapevine, werkzeug
node = grapevine.start(bind="{address}:7946", timeout=None)
node.put(str(os.getpid()), "")
answer = werkzeug.Response(str(len(node.entries())))
werkzeug.run_simple("{address}", 8000, answer, use_reloader=True, reloader_type="stat")
""")
    server = bed.spawn(sys.executable, source, start_new_session=True, stdin=subprocess.DEVNULL)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def starts() -> int:
        with opener.open(f"http://{address}:8000", timeout=PATIENCE) as response:
            return int(response.read1() or 0)

    assert until(once_served(starts)) == 2
    until(once_served(lambda: source.touch() or starts() > 2))
    os.killpg(server.pid, signal.SIGKILL)
