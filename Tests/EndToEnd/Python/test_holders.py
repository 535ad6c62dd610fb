"""The end and the return of held tuples: on the socket, and for each kind of holder."""

import asyncio
import contextlib
import json
import select
import signal
import socket
import subprocess
from collections.abc import Iterator

import pytest
from agents import PATIENCE, Member, PythonBed, until
from Bed.agent import Record
from holders import KINDS, Holder, is_written_by

import grapevine
import grapevine.aio

restarts = pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])


class Client:
    def __init__(self, bed: PythonBed, agent: Member, opening: str = "keep-open reports") -> None:
        self.socket = bed.pipes.enter_context(socket.socket(socket.AF_UNIX))
        self.socket.settimeout(PATIENCE)
        self.socket.connect(agent.path)
        self.lines: Iterator[Record] = map(json.loads, bed.pipes.enter_context(self.socket.makefile("rb")))
        assert "end" in self.ask(opening)

    def ask(self, line: str, value: str = "") -> Record:
        self.socket.sendall(f"{line}\n{value}".encode())
        return next(self.lines)

    def hold(self, key: str, *words: str) -> Record:
        return self.ask(" ".join(["tuple-put", key, "2", "ephemeral", "no-wait", *words]), "up")

    def expect_report(self, **fields: str) -> None:
        line: Record = next(self.lines)
        assert line.items() >= {"event": "ended", **fields}.items() and not line.keys() & {"end", "error"}


def test_reports_reach_each_holder_that_has_asked_for_them(bed: PythonBed) -> None:
    agent, other = bed.agent(), bed.agent()
    one, two, plain = Client(bed, agent), Client(bed, agent), Client(bed, agent, "keep-open")
    for writer, request, value, reason in (
        (agent, "tuple-remove k", b"", "removed"), (other, "tuple-remove k", b"", "removed"),
        (agent, "tuple-put k 2", b"up", "replaced"), (agent, "tuple-put k 2 ephemeral", b"no", "replaced"),
        (other, "tuple-put k 2 ephemeral", b"up", "replaced"),
    ):
        answers: list[Record] = [client.hold("k") for client in (one, two, plain)]
        assert all("end" in answer for answer in answers) and "held" not in answers[-1]
        until(lambda: other.ask("tuple-get k")[0].get("version") == answers[-1]["version"])
        assert writer.request(request, value).get("held") or writer is other
        for client in one, two:
            client.expect_report(key="k", reason=reason)
    assert "end" in plain.ask("health") and "end" in one.hold("%ff")
    agent.request("tuple-remove %ff")
    one.expect_report(keyHex="ff", reason="removed")


def test_a_report_has_left_when_the_removal_is_confirmed(bed: PythonBed) -> None:
    agent = bed.agent()
    holder, remover = Client(bed, agent), Client(bed, agent)
    for _ in range(200):
        assert "end" in holder.hold("k") and "end" in remover.ask("tuple-remove k")
        assert select.select([holder.socket], [], [], 0)[0]
        holder.expect_report(key="k", reason="removed")


def test_reports_are_in_order_with_answers(bed: PythonBed) -> None:
    agent = bed.agent()
    holder, remover = Client(bed, agent), Client(bed, agent)
    for turn in range(100):
        requests = [(holder, b"tuple-put k 0 ephemeral no-wait\n"), (remover, b"tuple-remove k\n")]
        for client, request in requests[::1 if turn % 2 else -1]:
            client.socket.sendall(request)
        assert "end" in next(remover.lines)
        next(line for line in holder.lines if "end" in line)
        if agent.tuples():
            assert "end" in holder.ask("health")
        else:
            holder.expect_report(key="k", reason="removed")


@pytest.mark.parametrize("options", [[], ["--data=data"]], ids=["memory", "disk"])
@restarts
def test_the_agent_decides_what_is_resumed(bed: PythonBed, number: int, options: list[str]) -> None:
    other, agent = bed.agent(), bed.agent(*options)
    outcomes: dict[str, str | None] = {
        "kept": None, "unconfirmed": None, "there": "removed", "here": "removed",
        "permanent": "replaced", "moved": "replaced"}
    client = Client(bed, agent)
    words: dict[str, str] = {key: "resume=" + client.hold(key)["version"] for key in outcomes}
    words["unconfirmed"] = "resume"
    until(lambda: other.tuples().keys() == outcomes.keys())
    agent.stop(number)
    other.request("tuple-remove there no-wait")
    other.request("tuple-put permanent 2 no-wait", b"up")
    other.request("tuple-put moved 2 ephemeral no-wait", b"up")
    agent.start().request("tuple-remove here")
    for client in Client(bed, agent), Client(bed, agent):
        assert {key: client.hold(key, words[key]).get("reason") for key in outcomes} == outcomes
    assert is_written_by(agent, "kept", "unconfirmed") and len(agent.tuples()) == 4


def test_a_lost_connection_is_no_removal(bed: PythonBed) -> None:
    agent = bed.agent()
    version: str = (client := Client(bed, agent)).hold("k")["version"]
    client.socket.shutdown(socket.SHUT_RDWR)
    until(lambda: not agent.tuples())
    assert "end" in Client(bed, agent).hold("k", f"resume={version}") and agent.tuples() == {"k": "up"}
    assert "error" in Client(bed, agent).hold("k", "resume=yesterday")


@restarts
def test_a_removal_lasts_and_two_holders_both_continue(bed: PythonBed, number: int) -> None:
    # It has no disk and no neighbour, so only the holders can remember.
    agent = bed.agent()
    ended = [Holder(bed, agent, kind, f"{end}/{kind}") for kind in KINDS for end in ("removed", "replaced")]
    pairs = [[Holder(bed, agent, kind, kind) for _ in range(2)] for kind in KINDS]
    for kind in KINDS:
        agent.request(f"tuple-remove removed/{kind}")
        agent.request(f"tuple-put replaced/{kind} 2", b"up")
    until(lambda: all(holder.has_ended(holder.key.partition("/")[0]) for holder in ended))
    agent.stop(number)
    with contextlib.ExitStack() as pauses:
        for _, second in pairs:
            pauses.enter_context(second.paused())
        agent.start()
        until(lambda: is_written_by(agent, *KINDS))
    for first, second in pairs:
        second.await_return()
        first.end()
    assert all(agent.tuples().keys() == set(KINDS) for _ in range(20))
    for _, second in pairs:
        second.end()
    until(lambda: not agent.tuples())


@restarts
def test_a_removal_during_the_restart_lasts(bed: PythonBed, number: int) -> None:
    other, agent = bed.agent(), bed.agent()
    holders = [Holder(bed, agent, kind, f"{at}/{kind}") for kind in KINDS for at in ("here", "there")]
    until(lambda: len(other.tuples()) == len(holders))
    with contextlib.ExitStack() as pauses:
        for holder in holders:
            pauses.enter_context(holder.paused())
        agent.stop(number)
        for kind in KINDS:
            assert other.ask(f"tuple-remove there/{kind} no-wait")[-1]["held"]
        agent.start()
        for kind in KINDS:
            agent.request(f"tuple-remove here/{kind}")
    until(lambda: agent.tuples() or all(holder.has_ended("removed") for holder in holders))
    assert not agent.tuples()


@pytest.mark.parametrize("kind", KINDS)
def test_a_holder_reads_the_last_report_of_a_dead_agent(bed: PythonBed, kind: str) -> None:
    agent = bed.agent()
    holder = Holder(bed, agent, kind, "k")
    with holder.paused():
        agent.request("tuple-remove k")
        agent.stop()
        agent.start()
    until(lambda: agent.tuples() or holder.has_ended("removed"))
    assert not agent.tuples()


def test_an_asyncio_node_reads_more_reports_than_its_socket_holds(
    bed: PythonBed, caplog: pytest.LogCaptureFixture
) -> None:
    agent, keys = bed.agent(), [f"{number:0200}" for number in range(1_000)]
    caplog.set_level("DEBUG", "grapevine")

    def remove_and_restart() -> None:
        remover = Client(bed, agent)
        assert all(remover.ask(f"tuple-remove {key}")["held"] for key in keys)
        until(lambda: caplog.text.count("has removed") == len(keys))
        agent.stop(signal.SIGKILL)
        agent.start()

    async def main() -> None:
        async with await grapevine.aio.connect(agent.path) as node:
            for key in *keys, "kept":
                await node.put(key, "", ephemeral=True)
            await asyncio.to_thread(remove_and_restart)
            await node.put("last", "", ephemeral=True)
            assert agent.tuples().keys() == {"kept", "last"}

    asyncio.run(main())


def test_a_write_after_an_end_holds_again(bed: PythonBed, caplog: pytest.LogCaptureFixture) -> None:
    agent = bed.agent()
    with grapevine.connect(agent.path) as node:
        for key in map(str, range(20)):
            node.put(key, "old", ephemeral=True)
            agent.request(f"tuple-remove {key}")
            node.put(key, "new", ephemeral=True)
        node.put("0", "permanent")
        node.remove("1")
        agent.stop(signal.SIGKILL)
        agent.start()
        node.put("20", "new", ephemeral=True)
        assert agent.tuples() == {str(key): "new" for key in range(2, 21)} and "replaced" not in caplog.text


def warning(agent: Member, *words: str) -> str:
    command: list[str] = [agent.program, *words, "--agent", agent.path]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE).stderr


def test_put_and_remove_mention_a_held_key(bed: PythonBed) -> None:
    agent = bed.agent()
    for words in ["put", "k", "up"], ["remove", "k"]:
        Client(bed, agent).hold("k")
        assert "held" in warning(agent, "tuples", *words)
        agent.request("tuple-put k 0")
        assert "held" not in warning(agent, "tuples", *words)


def test_reads_warn_once_for_each_partition(bed: PythonBed, caplog: pytest.LogCaptureFixture) -> None:
    agent, other = bed.agent(), bed.agent()
    requests: list[str] = ["tuple-get k", "tuple-list", "tuple-count", "members"]
    with grapevine.connect(agent.path) as node:
        node.put("k", "")
        for count, first_read in enumerate([node.entries, node.mirror]):
            until(lambda: agent.alive() == 2 and not agent.request("health").get("cutOff"))
            assert not any("cutOff" in agent.request(request) for request in requests)
            assert node.entries() and not warning(agent, "tuples", "list")
            assert caplog.text.count("a read may be") == count
            with other.paused():
                until(lambda: agent.request("health").get("cutOff"))
                assert all(agent.request(request)["cutOff"] for request in requests)
                for words in ["tuples", "list"], ["tuples", "get", "k"], ["members"]:
                    assert "other member" in warning(agent, *words)
                for read in first_read, node.members, node.watch_members, lambda: node.entry("k"):
                    assert read() and caplog.text.count("a read may be") == count + 1
