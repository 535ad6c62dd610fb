"""Which messages a listener gets around its call, and around a restart."""

import signal
import subprocess
import time

import pytest
from agents import PATIENCE, PythonBed, host, until

import grapevine
from grapevine._novelty import Novelty


def read(stream: grapevine.Stream, *wanted: bytes) -> list[grapevine.Message]:
    messages: list[grapevine.Message] = []
    while not {message.data for message in messages} >= set(wanted):
        messages += [event] if isinstance(event := stream.next(PATIENCE), grapevine.Message) else []
    return messages


@pytest.mark.parametrize("options", [[], ["--data=data"]], ids=["memory", "disk"])
def test_a_restart_brings_the_missed_messages_and_no_others(bed: PythonBed, options: list[str]) -> None:
    first, second = bed.agent(), bed.agent("--topic=news", *options)
    with grapevine.connect(first.path) as one, grapevine.connect(second.path) as two:
        one.broadcast("news", "old")
        read(everything := two.listen("news", history=True), b"old")
        news = two.listen("news")
        one.broadcast("news", "done")
        two.broadcast("news", "own")
        assert len(read(news, b"done", b"own")) == len(read(everything, b"done", b"own")) == 2
        second.stop(signal.SIGKILL)
        one.broadcast("news", "missed")
        second.start()
        one.broadcast("news", "new")
        for stream in everything, news:
            messages: list[grapevine.Message] = read(stream, b"missed", b"new")
            assert {each.data for each in messages if not each.may_be_repeated} <= {b"missed", b"new"}
        assert b"old" not in [each.data for each in messages]
        assert {each.data for each in messages if each.is_history} <= {b"missed", b"new"}


def test_a_listener_at_a_lone_agent_gets_what_was_sent_before_they_met(bed: PythonBed) -> None:
    with grapevine.start(bind=f"{host()}:0") as one, grapevine.start(bind=f"{host()}:0") as two:
        news = two.listen("news")
        one.broadcast("news", "apart")
        # Only a message of some age is marked as old.
        time.sleep(0.5)
        subprocess.check_call([bed.program, "join", "--agent", two.path, one.members()[0].address])
        assert len(read(news, b"apart")) == 1


@pytest.mark.parametrize("restarts, sender, number, seconds, marks, verdict", [
    (False, "other", 1, 0, "old history", None), (False, "other", 1, -1, "", None),
    (False, "known", 4, 1, "", False), (True, "known", 5, 1, "", True),
    (True, "known", 5, 1, "old history", None), (True, "known", 6, 0, "old history", False),
    (True, "other", 1, -1, "old history", None), (True, "other", 1, 0, "old history", None),
    (True, "other", 1, 1, "old history", False), (True, "other", 1, 1, "old history undated", None),
    (True, "other", 1, 0, "old", False), (True, "other", 1, 0, "old repeated", None),
    (True, "known", 5, 1, "old repeated", True), (True, "known", 4, 1, "old repeated", None),
    (True, "known", 4, 1, "", None),
])
def test_numbers_and_ages_decide(
    monkeypatch: pytest.MonkeyPatch, restarts: bool, sender: str, number: int, seconds: int, marks: str,
    verdict: bool | None,
) -> None:
    with monkeypatch.context() as clocks:
        for name in "time", "monotonic":
            clocks.setattr(f"grapevine._novelty.{name}", lambda: 0)
        (novelty := Novelty(False, False)).note({"position": "a:0"})
        assert novelty.judge({"sender": "known", "sequence": 5, "sentAt": 0, "time": 0}) is False
        novelty.note({"position": "b:0" if restarts else "a:1", "reason": marks.rpartition(" ")[2]})
        line = {"sender": sender, "sequence": number, "sentAt": 1000 * seconds, "time": 9000}
        assert novelty.judge(line | dict.fromkeys(marks.split(), True)) is verdict


def test_a_confirmed_broadcast_is_earlier_than_the_next_listener(bed: PythonBed) -> None:
    with grapevine.connect(bed.agent().path) as node:
        for _ in range(300):
            node.broadcast("news", "before")
            with node.listen("news") as news:
                node.broadcast("news", "after")
                assert len(read(news, b"after")) == 1


def test_a_stopping_agent_sends_what_its_socket_had_no_room_for(bed: PythonBed) -> None:
    agent = bed.agent()
    with grapevine.connect(agent.path) as node, node.listen("news") as news:
        for _ in range(40):
            node.broadcast("news", "x" * 10_000)
        agent.process.terminate()
        time.sleep(0.1)
        assert all(isinstance(news.next(PATIENCE), grapevine.Message) for _ in range(40))


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["stop", "kill"])
def test_an_agent_with_data_keeps_the_topic_of_a_listener_that_returns_late(
    bed: PythonBed, number: signal.Signals
) -> None:
    first, second = bed.agent(), bed.agent("--data=data")
    with grapevine.connect(first.path) as one:
        with grapevine.connect(second.path) as two, two.listen("news"):
            until((second.home / "data" / "topics").exists)
        second.stop(number)
        one.broadcast("news", "missed")
        one.broadcast("", "fetched")
        second.start()
        with grapevine.connect(second.path) as two:
            read(two.listen(history=True), b"fetched")
            assert [each.data for each in read(two.listen("news", history=True), b"missed")] == [b"missed"]
