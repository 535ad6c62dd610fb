"""Requests to roles: results, errors, limits, and both kinds of Python node."""

import asyncio
import json
import os
import signal
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from agents import PATIENCE, until
from page import blocks, run

import grapevine
import grapevine.aio


def served(node, role, **options):
    """Waits until an offer has reached a node, and returns the reply to an empty request."""
    def attempt():
        try:
            return [node.request(role, "", **options)]
        except grapevine.NobodyServes:
            return None
    return until(attempt)[0]


def test_the_cache_of_the_page_runs_in_15_lines(bed, monkeypatch):
    monkeypatch.setenv("GRAPEVINE_AGENT", bed.agent().path)
    text, = blocks("Docs/requests.md", "python")
    assert len([line for line in text.splitlines() if line]) <= 15
    run(text)["node"].close()


def test_each_cause_of_a_failure_has_its_exception(pair):
    one, two = pair
    start = time.monotonic()
    with pytest.raises(grapevine.NobodyServes, match="work"):
        one.request("work", "")
    assert time.monotonic() - start < 0.9

    def handle(request):
        if request.data == b"slow":
            time.sleep(1)
        return {b"": None, b"slow": "late", b"number": 7, b"huge": bytes(200 << 20)}[request.data]

    two.serve("work", handle)
    assert served(one, "work") == b""
    for data, text in ("x", "KeyError: b'x'"), ("number", "not int"), ("huge", "refused the reply"):
        with pytest.raises(grapevine.HandlerFailed, match=text):
            one.request("work", data)
    with pytest.raises(grapevine.TimedOut):
        one.request("work", "slow", within=0.2)
    for role, data, key in ("work", bytes(200 << 20), None), ("", "", None), ("work", "", "k" * 2000):
        with pytest.raises(grapevine.Refused):
            one.request(role, data, key=key)
    with pytest.raises(grapevine.Error, match="1 to 200"):
        two.serve("", handle)
    assert one.request("work", "") == b""


def test_payloads_and_keys_arrive_unchanged(pair):
    one, two = pair
    two.serve("echo", lambda request: request.data)
    two.serve("a key", lambda request: repr(request.key))
    served(one, "echo"), served(one, "a key")
    payloads = [b"", b"\n", bytes(range(256)), os.urandom(70_000), os.urandom(5 << 20)]
    for node in pair:
        assert [node.request("echo", data) for data in payloads] == payloads
        for key in None, "", "ä %20\n=\0":
            assert node.request("a key", "", key=key).decode() == repr(key)

    async def main():
        async with await grapevine.aio.connect(one.path) as node:
            await node.serve("loop", lambda request: node.request("echo", request.data))
            replies = await asyncio.gather(*[node.request("loop", data) for data in payloads * 3])
            assert replies == payloads * 3

    asyncio.run(main())


def test_workers_share_the_load_within_their_limits_and_abandoned_requests_do_not_run(bed):
    path, release, started = bed.agent().path, threading.Event(), []

    def handler(name):
        return lambda request: (started.append((name, request.data)), release.wait(PATIENCE), name)[2]

    with grapevine.connect(path) as node, ThreadPoolExecutor(8) as threads:
        node.serve("work", handler("a"), limit=1), node.serve("work", handler("b"), limit=2)
        replies = [threads.submit(node.request, "work", "") for _ in range(8)]
        until(lambda: len(started) == 3)
        with pytest.raises(grapevine.TimedOut):
            node.request("work", "abandoned", within=0.3)
        assert sorted(name for name, _ in started) == ["a", "b", "b"]
        time.sleep(0.2)
        release.set()
        assert {reply.result() for reply in replies} == {b"a", b"b"}
        node.request("work", "")
        assert [data for _, data in started] == [b""] * 9


def test_asyncio_keeps_many_requests_in_flight_and_survives_cancellations(bed):
    async def main(path):
        count, everyone = 0, asyncio.Event()

        async def handle(request):
            nonlocal count
            if request.key:
                raise ValueError(request.key)
            if (count := count + 1) == 200:
                everyone.set()
            await everyone.wait()
            return request.data

        async with await grapevine.aio.connect(path) as node:
            async with await node.serve("work", handle, limit=200):
                with pytest.raises(asyncio.TimeoutError):
                    await asyncio.wait_for(node.request("work", "cancelled"), 0.2)
                numbers = [b"%d" % number for number in range(500)]
                assert await asyncio.gather(*[node.request("work", each) for each in numbers]) == numbers
                with pytest.raises(grapevine.HandlerFailed, match="ValueError: why"):
                    await node.request("work", "", key="why")
            with pytest.raises(grapevine.NobodyServes):
                await node.request("work", "")

    asyncio.run(main(bed.agent().path))


def test_a_standing_offer_outlasts_its_servers_and_stays_the_default_role(bed):
    with grapevine.connect(bed.agent("--offer", "cron").path) as node:
        with node.serve("cron", lambda _: "yes"), node.serve("other", lambda _: "yes"):
            assert node.request("cron", "") == b"yes"
            assert node.owners("key") == node.owners("key", role="other") == ["m1"]
        with pytest.raises(grapevine.NobodyServes):
            node.request("cron", "")
        assert node.owners("key") == ["m1"]
        with pytest.raises(grapevine.Error, match="no member offers"):
            node.owners("key", role="other")


def test_a_fork_sends_requests_but_does_not_serve(bed):
    program = bed.python("""
        node = grapevine.connect(sys.argv[1])
        node.serve("pid", lambda _: str(os.getpid()))
        parent = node.request("pid", "")
        if not os.fork():
            print({node.request("pid", "") for _ in range(100)} == {parent})
            sys.exit()
        os.wait()
        print(node.request("pid", "") == parent)
    """, bed.agent().path)
    assert program.communicate(timeout=PATIENCE)[0].split() == ["True", "True"]


def test_a_malformed_frame_ends_only_its_connection(bed):
    agent = bed.agent()

    def lines(text):
        with socket.socket(socket.AF_UNIX) as link:
            link.settimeout(PATIENCE)
            link.connect(agent.path)
            link.sendall(text)
            link.shutdown(socket.SHUT_WR)
            return [json.loads(line) for line in link.makefile()]

    for text in b"\n", b"request x\n", b"request 1 -1 a\n", b"reply 1 0\n", b"x" * 2000:
        for first in b"requests\n", b"serve work\n":
            assert "error" in lines(first + text)[-1]
    assert "error" in lines(b"serve work limit=0\n")[-1]
    _, *results, last = lines(b"requests\nrequest 1 0\nrequest 2 1 a within=0\nxrequest 3 0 a\n")
    assert {line["id"]: line["reason"] for line in results} == {1: "refused", 2: "refused", 3: "nobodyServes"}
    assert last == {"event": "closed"}


def command(bed, agent, *words, **more):
    return subprocess.run(
        [bed.program, *words, "--agent", agent.path], capture_output=True, timeout=PATIENCE, **more)


def serve(bed, agent, *words):
    server = bed.spawn(bed.program, "serve", *words, "--agent", agent.path, stderr=subprocess.PIPE)
    assert "serving" in server.stderr.readline()
    return server


def test_the_commands_pass_bytes_and_name_each_cause(bed):
    one, two = bed.agent(), bed.agent()
    missing = command(bed, one, "request", "sh", "")
    assert missing.returncode == 3 and b"nobody serves" in missing.stderr
    serve(bed, two, "sh", 'eval "$GRAPEVINE_KEY"', "--timeout", "1", "--limit", "4")
    until(lambda: command(bed, one, "request", "sh", "").returncode == 0)
    data = os.urandom(300_000) + b"\n\n"
    assert command(bed, one, "request", "sh", "--key", "cat", input=data).stdout == data
    for script, within, code, text in (
        ("echo no table >&2; exit 7", "30", 5, b"7: no table"), ("sleep 9", "30", 5, b"timed out"),
        ("yes", "30", 5, b"printed more"), ("sleep 0.9", "100ms", 2, b"no reply"),
    ):
        result = command(bed, one, "request", "sh", "", "--key", script, "--within", within)
        assert result.returncode == code and text in result.stderr and not result.stdout
    for words in ("request", "", "x"), ("serve", "sh"), ("serve", "sh", ""):
        assert command(bed, one, *words).returncode == 64


def test_the_serve_command_survives_its_agent_and_drains_on_sigterm(bed):
    agent = bed.agent()
    server = serve(bed, agent, "slow", "touch started; sleep $(cat); printf done", "--limit", "2")
    agent.stop()
    agent.start()
    until(lambda: "serving" in server.stderr.readline())
    with grapevine.connect(agent.path) as node, ThreadPoolExecutor() as threads:
        reply = threads.submit(node.request, "slow", "1")
        until((bed.home / "started").exists)
        server.terminate()
        assert reply.result() == b"done" and server.wait(PATIENCE) == 0

        (bed.home / "started").unlink()
        server = serve(bed, agent, "slow", "touch started; sleep 600")
        reply = threads.submit(node.request, "slow", "")
        until((bed.home / "started").exists)
        server.terminate()
        time.sleep(0.5)
        server.send_signal(signal.SIGINT)
        assert server.wait(PATIENCE) == 130
        assert isinstance(reply.exception(), (grapevine.HostLost, grapevine.HandlerFailed))
