"""Calls of `start` with other options or a newer command, while earlier processes still use the agent."""

import asyncio
import fcntl
import os
import shutil
import signal
import subprocess
import threading
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from agents import PATIENCE, PythonBed, host, once_served, until
from deploys import Worker, check_tuples, freeze, next_version
from test_sharing import info

import grapevine
import grapevine.aio
from grapevine._process import AgentProcess


@pytest.fixture
def address(bed: PythonBed, monkeypatch: pytest.MonkeyPatch) -> str:
    monkeypatch.chdir(bed.home)
    return f"{host()}:7946"


def kill_and_await_restart(path: str) -> dict[str, Any]:
    os.kill(killed := info(path)["process"], signal.SIGKILL)
    until(once_served(lambda: (status := info(path)).get("ready") and status["process"] != killed))
    return info(path)


@pytest.mark.parametrize("data", [None, "data"])
def test_changed_options_and_their_rollback_cost_a_busy_worker_nothing(
    bed: PythonBed, address: str, data: str | None
) -> None:
    peer = bed.agent()
    before: dict[str, Any] = {"bind": address, "data": data, "join": [peer.address], "tag": {"a": "1"}}
    after = before | {"join": [peer.address, address], "tag": {"b": "2"}, "topic": "x", "log_level": "info"}
    worker = Worker(bed, **before)
    agent: int = info(worker.path)["process"]
    with grapevine.connect(peer.path) as other:
        sent, done, answers = [], threading.Event(), []

        def talk() -> None:
            while not done.is_set():
                other.broadcast("news", str(len(sent)))
                sent.append(len(sent))
                answers.append([answer for _, answer in other.ask("?", within=PATIENCE)])

        until(lambda: len(other.members()) == 2)
        (talker := threading.Thread(target=talk)).start()
        try:
            for options in [after, before] * 3:
                grapevine.start(**options, timeout=None).close()
                until(lambda: [each.tags for each in other.members() if not each.is_self] == [options["tag"]])
        finally:
            done.set()
            talker.join()
    until(lambda: worker.report()["heard"] == sent)
    report = worker.report()
    assert not report["errors"] + report["losses"] + report["removed"] and answers == [[b"yes"]] * len(sent)
    assert info(worker.path)["process"] == agent


def test_topics_seeds_and_the_log_level_take_effect(
    bed: PythonBed, address: str, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("INFO", "grapevine")
    peer = bed.agent()
    # Without a key, the seed `lan` needs `insecure`.
    options: dict[str, Any] = {"bind": address, "insecure": True}
    with grapevine.start(**options, topic="old") as first, first.listen() as everything:
        first.put("flag", "on")
        seeds: list[str] = ["lan", f"{host()}:9", peer.address]
        grapevine.start(**options, topic="new", join=seeds, log_level="info", timeout=None).close()
        until(lambda: peer.tuples() == {"flag": "on"} and "reloaded" in caplog.text)
        assert "seed lan was not joined" in caplog.text and ":9 has not responded" in caplog.text
        with grapevine.connect(peer.path) as other:
            other.broadcast("old", "")
            other.broadcast("new", "")
        assert everything.next(PATIENCE).topic == "new"


@pytest.mark.parametrize("value", [
    "", " a # b ", "-x=y", "$HOSTNAME", '"', "\"'", "\"'”", "\"'“”", "a\nname b", "😀"])
def test_a_changed_value_stays_text(address: str, value: str) -> None:
    with grapevine.start(bind=address, tag={"k": "old"}) as first:
        first.put("flag", "on")
        with grapevine.start(bind=address, tag={"k": f"a{value}", "l": value}, timeout=None) as second:
            until(lambda: second.members()[0].tags == {"k": f"a{value}", "l": value})
            assert second.get("flag") == b"on"


def test_changes_keep_the_options_of_config(bed: PythonBed, address: str) -> None:
    (bed.home / "conf").write_text(f"bind {address}\ntag a=file\ntag b=file\nlog-level debug\n")
    with grapevine.start(config="conf", tag="a=1") as node, grapevine.start(config="conf", tag="b=2"):
        until(lambda: node.members()[0].tags == {"a": "file", "b": "2"})


@pytest.mark.parametrize("line, keyword", [
    ("redis-password secret", "redis"), ("plaintext send-sealed", "keys")])
def test_a_line_of_config_may_depend_on_a_keyword(
    bed: PythonBed, address: str, line: str, keyword: str
) -> None:
    subprocess.run([bed.program, "keygen", "keys"], check=True)
    (bed.home / "secret").touch(0o600)
    (bed.home / "secret").write_text("a" * 24)
    (bed.home / "conf").write_text(line)
    options: dict[str, Any] = {
        "bind": address, "config": "conf", keyword: {"redis": f"{host()}:6379", "keys": "keys"}[keyword]}
    with grapevine.start(**options), grapevine.start(**options, tag="v=2", timeout=None) as node:
        assert info(node.path)["tags"]["v"] == "2"


@pytest.mark.parametrize("change", [{"tag": "v=2"}, {"topic": "new"}, {"log_level": "info"}], ids=str)
def test_a_refused_reload_restarts_the_agent(
    bed: PythonBed, address: str, change: dict[str, Any], caplog: pytest.LogCaptureFixture
) -> None:
    options: dict[str, Any] = {"bind": address, "keys": "keys"}
    (first := bed.home / "first").mkdir()
    subprocess.run([bed.program, "keygen", "keys"], check=True)
    shutil.copy("keys", first)
    os.chdir(first)
    with grapevine.start(**options) as node:
        node.put("flag", "on")
        agent: int = info(node.path)["process"]
        # The agent can no longer read its key file, because the deploy has deleted the first release.
        os.chdir(bed.home)
        shutil.rmtree(first)
        for _ in range(2):
            grapevine.start(**options, **change, timeout=None).close()
        assert info(node.path)["process"] != agent and node.get("flag") == b"on"
        assert caplog.text.count("failed to reload") == 1
        ((name, value),) = change.items()
        assert f'{name.replace("_", "-")} "{value}"' in Path(node.path).with_suffix(".conf").read_text()
        assert info(node.path).get("tags", {}) == ({"v": "2"} if name == "tag" else {})


def test_a_listener_that_names_its_topic_outlasts_its_removal(bed: PythonBed, address: str) -> None:
    peer = bed.agent()
    options: dict[str, Any] = {"bind": address, "join": peer.address}
    with grapevine.start(**options, topic="old") as node, node.listen("old") as messages:
        grapevine.start(**options, topic="new", timeout=None).close()
        assert info(node.path)["reloads"] == 1
        with grapevine.connect(peer.path) as other:
            other.broadcast("old", "still")
        assert messages.next(PATIENCE).data == b"still"


def test_invalid_options_raise_and_change_nothing(address: str) -> None:
    with pytest.raises(grapevine.Error, match="^grapevine agent: --log-level"):
        grapevine.start(bind=address, log_level="loud")
    with grapevine.start(bind=address, tag="a=1") as node:
        for options in {"log_level": "loud"}, {"join": "no port"}, {"tag": {"a": "x" * 300}}, {"topic": ""}:
            with pytest.raises(grapevine.Error, match="^grapevine agent: "):
                grapevine.start(bind=address, **options)
        assert kill_and_await_restart(node.path)["tags"] == {"a": "1"}


def test_a_network_address_needs_a_key_or_insecure(bed: PythonBed) -> None:
    with pytest.raises(grapevine.Error, match="without a key"):
        grapevine.start(bind="0.0.0.0:0", keys=None)
    with grapevine.start(bind="0.0.0.0:0", insecure=True) as node:
        assert info(node.path)["openToNetwork"]


def test_options_are_checked_while_another_process_rewrites_the_record(address: str) -> None:
    with grapevine.start(bind=address) as node, open(Path(node.path).with_name("start.lock")) as lock:
        record: Path = Path(node.path).with_suffix(".json")
        saved: bytes = record.read_bytes()
        begin = AgentProcess.begin

        def finish_rewriting() -> None:
            record.write_bytes(saved)
            fcntl.flock(lock, fcntl.LOCK_UN)

        async def begin_and_empty_the_record(*arguments: Any) -> None:
            await begin(*arguments)
            fcntl.flock(lock, fcntl.LOCK_EX)
            record.write_bytes(b"")
            threading.Timer(0.3, finish_rewriting).start()

        with patch.object(AgentProcess, "begin", begin_and_empty_the_record):
            with pytest.raises(grapevine.Error, match="^grapevine agent: --log-level"):
                grapevine.start(bind=address, log_level="loud", timeout=PATIENCE)


def test_an_earlier_worker_restarts_the_agent_with_the_newest_options(bed: PythonBed, address: str) -> None:
    with grapevine.start(bind=address, tag="v=1") as node:
        workers = [
            bed.python("grapevine.start(bind=sys.argv[1], tag='v=2', timeout=None)", address)
            for _ in range(4)]
        assert [worker.wait(PATIENCE) for worker in workers] == [0] * 4
        assert kill_and_await_restart(node.path)["tags"] == {"v": "2"}


def test_a_corrected_seed_reaches_an_agent_that_is_still_joining(bed: PythonBed, address: str) -> None:
    waiting = bed.python(f"""
        grapevine.start(bind=sys.argv[1], join="{host()}:9", join_timeout="forever", timeout=None)
        """, address)
    until(lambda: list(bed.home.glob("run/grapevine/start-*.sock")))
    grapevine.start(bind=address, join=bed.agent().address, join_timeout="forever", timeout=PATIENCE).close()
    assert waiting.wait(PATIENCE) == 0


def test_seeds_with_which_the_agent_cannot_start_are_withdrawn(bed: PythonBed, address: str) -> None:
    worker = Worker(bed, bind=address, data="data", join_timeout="1s")
    freeze([worker.process], worker.path)
    os.kill(info(worker.path)["process"], signal.SIGKILL)
    with pytest.raises(grapevine.Error, match="no seed responded"):
        grapevine.start(bind=address, data="data", join_timeout="1s", join=f"{host()}:9", timeout=PATIENCE)
    worker.process.send_signal(signal.SIGCONT)
    until(once_served(lambda: info(worker.path).get("ready")))


@pytest.mark.parametrize("kind", ["lone", "data", "secured", "cluster", "cluster-without-data"])
def test_an_upgrade_keeps_every_tuple(bed: PythonBed, address: str, kind: str) -> None:
    options: dict[str, Any] = {"bind": address, "name": "shared"}
    if kind in ("data", "cluster"):
        # The seed is gone by the time of the upgrade.
        options |= {"data": "data", "join": (seed := bed.agent()).address}
    if kind == "secured":
        subprocess.run([bed.program, "keygen", "keys"], check=True)
        subprocess.run([bed.program, "keygen", "--identity", "identity"], check=True)
        (bed.home / "conf").write_text('cluster = "my shop"\n--identity identity\nvalue-limit 100\n')
        options |= {"keys": "keys", "config": "conf"}
    worker = Worker(bed, **options)
    if has_peer := kind.startswith("cluster"):
        bed.agent(*["--join", address] * ("data" not in options))
    if "join" in options:
        seed.stop()
    before: dict[str, Any] = info(worker.path)
    with grapevine.start(**options, program=next_version(bed), timeout=None) as node:
        assert info(node.path)["process"] != before["process"]
        check_tuples(node, worker)
        until(lambda: len(node.members()) == 1 + has_peer)
        assert info(node.path)["counts"]["left"] <= ("join" in options) and not info(node.path)["cutOff"]
    worker.stop()


def test_an_agent_that_is_too_old_stays_unchanged_and_the_log_names_the_remedy(
    address: str, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("grapevine._shared._OLDEST_VERSION", (99, 0, 0))
    with grapevine.start(bind=address, tag="v=1") as node:
        agent: int = info(node.path)["process"]
        grapevine.start(bind=address, tag="v=2", timeout=None).close()
        assert "too old" in caplog.text and "stop all processes that share it" in caplog.text
        assert info(node.path)["process"] == agent and info(node.path)["tags"] == {"v": "1"}


def test_an_upgrade_continues_after_its_call_was_cancelled(bed: PythonBed, address: str) -> None:
    worker = Worker(bed, bind=address)
    agent: int = info(worker.path)["process"]
    program: str = next_version(bed, 'case "$*" in *--config=*) :>begun; esac')

    async def cancel() -> None:
        call = asyncio.create_task(grapevine.aio.start(bind=address, program=program, timeout=None))
        while not Path("begun").exists():
            await asyncio.sleep(0.001)
        call.cancel()
        for result in await asyncio.gather(call, return_exceptions=True):
            if not isinstance(result, BaseException):
                await result.close()

    asyncio.run(cancel())
    with grapevine.connect(worker.path, timeout=PATIENCE) as node:
        check_tuples(node, worker)
        assert info(node.path)["process"] != agent


@pytest.mark.parametrize("fault, restarts", [
    ("exit 1", 0), ('case "$*" in *--config=*) exit 1; esac', 1)], ids=["always", "in the agent's place"])
def test_a_command_that_fails_leaves_the_earlier_agent_in_service(
    bed: PythonBed, address: str, fault: str, restarts: int, caplog: pytest.LogCaptureFixture
) -> None:
    # A restart right after the upgrade first tries the relay, which has left.
    options: dict[str, Any] = {"bind": address, "join_timeout": "3s"}
    worker, program = Worker(bed, **options), next_version(bed, fault)
    for _ in range(2):
        with grapevine.start(**options, program=program, tag="v=2", timeout=None) as node:
            check_tuples(node, worker)
            assert node.members()[0].tags == {"v": "2"} and "exited with code 1" in caplog.text
    assert worker.report()["losses"].count("disconnected") == restarts
    assert kill_and_await_restart(worker.path)["tags"] == {"v": "2"}


def test_the_agent_inherits_no_variable_of_the_unit(
    bed: PythonBed, address: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    names: set[str] = {
        "NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES",
        "MAINPID", "INVOCATION_ID", "JOURNAL_STREAM", "RUNTIME_DIRECTORY", "CREDENTIALS_DIRECTORY"}
    for name in *names, "LISTEN_PORT":
        monkeypatch.setenv(name, str(bed.home))
    with grapevine.start(bind=address) as node:
        environment: str = Path(f"/proc/{info(node.path)['process']}/environ").read_text()
    inherited: set[str] = {entry.partition("=")[0] for entry in environment.split("\0")}
    assert not inherited & names and {"PATH", "LISTEN_PORT"} <= inherited
    subprocess.run([bed.program, "keygen", "keys"], check=True)
    (bed.home / "conf").write_text("keys $CREDENTIALS_DIRECTORY/keys\n")
    for options in {"keys": "$CREDENTIALS_DIRECTORY/keys"}, {"config": "conf"}:
        with grapevine.start(bind=address, **options) as node:
            assert info(node.path)["seals"]


@pytest.mark.parametrize("data", [None, "data"])
def test_a_process_with_another_folder_learns_why_it_cannot_share(
    bed: PythonBed, address: str, data: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    with grapevine.start(bind=address, data=data):
        monkeypatch.setenv("XDG_RUNTIME_DIR", str(bed.home))
        with pytest.raises(grapevine.Error, match="is in use.*PrivateTmp.*connect"):
            grapevine.start(bind=address, data=data)
