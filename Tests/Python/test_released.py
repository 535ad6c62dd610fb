"""The package at an agent of 0.6.0. `make upgrade` runs this file."""

import subprocess

import pytest
from agents import PATIENCE, until

import grapevine


def test_a_call_works_or_names_the_version(bed, request):
    released = request.config.getoption("released") or pytest.skip("--released names no agent")
    old, new = bed.agent("--offer", "db", program=released), bed.agent()
    with grapevine.connect(old.path) as node, grapevine.connect(new.path) as other:
        mirror, news, members = node.mirror("a/"), node.listen(), node.watch_members()
        node.broadcast("", "1", b"\xff")
        assert [news.next(PATIENCE).data for _ in range(2)] == [b"1", b"\xff"]
        version = node.put("a/1", "x", if_absent=True)
        assert node.get("a/1") == b"x" and node.entries()[0].version == version
        until(lambda: mirror == {"1": b"x"} and len(node.members()) == 2)
        assert members.next(PATIENCE).value
        other.follow(other.questions(), lambda question: other.answer(question, "yes"))
        assert node.ask("?", within=PATIENCE) == [("m2", b"yes")]
        node.send("m2", "hello")
        with pytest.raises(grapevine.Error, match="at most 65536"):
            node.put("long", b"x" * 1_000_000)
        for call in node.questions, lambda: node.put("a/2", "", ephemeral=True):
            with pytest.raises(grapevine.Error, match="0.7.0"):
                call()
        hold = [bed.program, "tuples", "hold", "--agent", old.path, "k", "v", "true"]
        assert "older than this command" in subprocess.run(hold, capture_output=True, text=True).stderr
        old.stop()
        other.remove("a/1")
        old.command[0] = bed.program
        old.start()
        node.put("a/2", "", ephemeral=True)
        until(lambda: mirror == {"2": b""} and not mirror.is_stale)
