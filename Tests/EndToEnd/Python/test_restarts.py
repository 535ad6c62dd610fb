"""What a program sees while its agent joins, restarts, crashes or stands still."""

import os
import signal

import pytest
from agents import PATIENCE, host, until

import grapevine
from grapevine import Change, Loss


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_streams_and_ephemeral_tuples_continue_after_a_restart(bed, pair, number, caplog):
    (one, two), (first, second) = pair, bed.agents
    for key in "f/kept", "f/removed":
        two.put(key, "on")
    for key in "held", "replaced", "withdrawn":
        two.put(key, "old", ephemeral=True)
    mirror, watch, news = two.mirror("f/"), two.watch("f/"), two.listen("news")
    until(lambda: len(first.tuples()) == 5 and not mirror.is_stale)
    second.stop(number)
    until(lambda: mirror.is_stale)
    assert len(mirror) == 2
    with pytest.raises(grapevine.Unavailable):
        two.remove("withdrawn", timeout=0.1)
    one.remove("f/removed")
    one.put("replaced", "old", ephemeral=True)
    with first.paused():
        second.start(waits=False)
        with pytest.raises(grapevine.Unavailable):
            two.get("f/kept", timeout=0.5)
        assert mirror.is_stale and len(mirror) == 2
    until(lambda: first.tuples() == {"f/kept": "on", "held": "old", "replaced": "old"})
    until(lambda: not mirror.is_stale and "another writer has replaced" in caplog.text)
    assert mirror == {"kept": b"on"}
    assert [watch.next(PATIENCE) for _ in range(3)][2] == Change("f/removed", None)
    assert [news.next(PATIENCE).reason for _ in range(2)] == ["disconnected", "restart"]
    one.broadcast("news", "later")
    until(lambda: not isinstance(event := news.next(PATIENCE), Loss) and event.data == b"later")
    two.close()
    until(lambda: "held" not in first.tuples())
    assert "replaced" in first.tuples()


def test_thousands_of_tuples_return_and_so_does_one_whose_last_write_is_unconfirmed(bed):
    agent = bed.agent()
    with grapevine.connect(agent.path) as node:
        for number in range(2_000):
            node.put(str(number), "", ephemeral=True)
        with agent.paused(), pytest.raises((grapevine.Unconfirmed, grapevine.Unavailable)):
            node.put("7", "", ephemeral=True, timeout=0.2)
        agent.stop()
        agent.start()
        until(lambda: agent.ask("tuple-count")[0]["count"] == 2_000)


def test_a_started_founder_returns_to_its_cluster_with_its_address(bed):
    with grapevine.start(bind=f"{host()}:0") as node:
        address = node.members()[0].address
        other = bed.agent("--join", address)
        node.put("flag", "on")
        until(lambda: other.tuples() and other.address in str(node._inner._process._return))
        other.path, path = node.path, other.path
        os.kill(other.ask("info")[-1]["process"], signal.SIGKILL)
        other.path = path
        assert node.get("flag", timeout=PATIENCE) == b"on"
        assert [member.address for member in node.members() if member.is_self] == [address]


def test_a_timeout_at_a_paused_agent_ends_no_tuple_and_mixes_no_answers(bed):
    agent = bed.agent()
    with grapevine.connect(agent.path) as node:
        version, mirror = node.put("held", "", ephemeral=True), node.mirror()
        with agent.paused():
            with pytest.raises((grapevine.Unconfirmed, grapevine.Unavailable)):
                node.put("late", b"x" * 65_536, ephemeral=True, timeout=0.2)
            with pytest.raises(grapevine.Unavailable):
                node.get("held", timeout=0.1)
            until(lambda: mirror.is_stale)
        assert node.put("next", "", ephemeral=True) == node.entry("next").version
        assert node.entry("held").version == version
        until(lambda: not mirror.is_stale)


def test_a_mirror_is_stale_while_its_agent_is_cut_off(bed, pair, caplog):
    mirror = pair[1].mirror()
    with bed.agents[0].paused():
        until(lambda: mirror.is_stale and "reaches no other member" in caplog.text)
    until(lambda: not mirror.is_stale)


def test_a_started_agent_is_restarted_and_its_warnings_are_logged(bed, caplog):
    first = bed.agent()
    with grapevine.start(bind=f"{host()}:7946", name="own", join=first.address, on="joined=exit 7") as node:
        node.put("held", "", ephemeral=True)
        first.path, path = node.path, first.path
        before = first.ask("info")[-1]
        os.kill(before["process"], signal.SIGKILL)
        first.path = path
        until(lambda: before["member"] not in first.ask("tuple-get held")[0].get("version", before["member"]))
        bed.agent()
        until(lambda: "started again" in caplog.text and "exit" in caplog.text)
