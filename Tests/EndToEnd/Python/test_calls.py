"""Each call, between two agents."""

import contextlib
import itertools
import os
import re
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from agents import PATIENCE, host, until
from Bed import ROOT

import grapevine
from grapevine import Change


def test_messages_of_any_bytes_and_of_ten_megabytes_arrive_in_order(pair):
    one, two = pair
    with two.listen("a b%ü") as news:
        one.broadcast("other", "unheard")
        messages = [b"", "grüß\n%20\0", bytes(range(256)), b"x" * 10_000_000, b"last"]
        one.broadcast("a b%ü", *messages, timeout=PATIENCE)
        for sent in messages:
            message = news.next(PATIENCE)
            assert (message.topic, message.sender) == ("a b%ü", "m1")
            assert message.data == (sent.encode() if isinstance(sent, str) else sent)
    assert list(news) == []


def test_a_listener_gets_nothing_from_before_and_loses_nothing_to_a_timeout(pair):
    one, _ = pair
    first = one.listen("news")
    one.broadcast("news", "earlier")
    assert first.next(PATIENCE).data == b"earlier"
    news = one.listen("news")
    with pytest.raises(TimeoutError):
        news.next(0.1)
    one.broadcast("news", *map(str, range(10_000)))
    assert [int(news.next(PATIENCE).data) for _ in range(10_000)] == list(range(10_000))


def test_an_exception_of_a_signal_handler_passes_and_loses_no_event(pair, monkeypatch):
    one, _ = pair
    news, parse, calls = one.listen(b"news"), grapevine._protocol.payload, itertools.count()

    def interrupted(line):
        if next(calls) == 50:
            raise TimeoutError("of the handler")
        return parse(line)

    monkeypatch.setattr(grapevine._protocol, "payload", interrupted)
    one.broadcast("news", *map(str, range(100)))
    events = []
    with pytest.raises(TimeoutError, match="of the handler"):
        events += iter(lambda: news.next(PATIENCE), None)
    events += [news.next(PATIENCE) for _ in range(101 - len(events))]
    assert [int(event.data) for event in events if isinstance(event, grapevine.Message)] == list(range(100))


def test_wrong_arguments_are_named_in_pythons_terms(pair):
    one, _ = pair
    with pytest.raises(TypeError, match="expected text or bytes, not int"):
        one.put("key", 5)
    with pytest.raises(ValueError, match="use 'fifo'"):
        one.broadcast("news", "", order="total")
    with pytest.raises(ValueError, match="KEY=VALUE"):
        one.ask("", tag={"role": "web"})


def test_an_error_names_the_refused_message_among_several(bed):
    with grapevine.connect(bed.agent("--message-limit", "100000").path) as node:
        news = node.listen("news")
        with pytest.raises(grapevine.Error, match="1 of 3 .* number 2"):
            node.broadcast("news", "1", b"x" * 1_000_000, "3")
        assert [news.next(PATIENCE).data for _ in range(2)] == [b"1", b"3"]
        with pytest.raises(TypeError):
            node.broadcast("the topic is missing")


def test_a_listener_that_does_not_read_gets_a_loss(pair):
    one, two = pair
    news = two.listen("news")
    with two.listen("end") as end:
        # In parts, so that no message is late, and beyond the 32 MiB that a listener may leave unread.
        for _ in range(40):
            one.broadcast("news", *[b"x" * 50_000] * 20, timeout=PATIENCE)
        one.broadcast("end", "", order="causal")
        end.next(PATIENCE)
    while not isinstance(event := news.next(PATIENCE), grapevine.Loss):
        pass
    assert event.reason == "unread"


@pytest.mark.parametrize("key", ["", "a b\n%=ü", b"\xff\x00\xc3", "k" * 255])
def test_keys_and_values_may_be_any_text_or_bytes(pair, key):
    one, two = pair
    mirror = two.mirror()
    for value in b"", os.urandom(65_536), b"\0" * 65_536:
        version = one.put(key, value)
        until(lambda: mirror.get(key) == value)
        assert two.get(key) == value and two.entry(key).version == version
    name, = mirror
    assert [entry.key for entry in two.entries()] == [name] and two.remove(name) and not two.remove(name)
    until(lambda: not mirror and one.get(key) is None)


def test_conditions_and_lifetimes_decide_a_write(pair):
    one, _ = pair
    version = one.put("k", "1", if_absent=True)
    for condition in {"if_absent": True}, {"if_version": one.put("other", "")}:
        with pytest.raises(grapevine.ConditionFailed):
            one.put("k", "2", **condition)
    one.put("k", "3", if_version=version, renewed=600)
    assert one.entry("k").expires_at
    one.put("k", "4", expires=0.2)
    until(lambda: one.get("k") is None)


def test_a_refusal_has_the_agents_sentence_and_ends_no_ephemeral_tuple(pair):
    one, _ = pair
    one.put("here", "", ephemeral=True)
    version = one.entry("here").version
    with pytest.raises(grapevine.Error, match="at most 65536 bytes") as refusal:
        one.put("here", b"tuple-remove here\n" * 10_000, ephemeral=True)
    assert refusal.value.reason == "valueTooLong"
    for key in "k" * 256, " " * 100_000:
        with pytest.raises(grapevine.Error, match="at most"):
            one.put(key, "", ephemeral=True)
    with pytest.raises(grapevine.Error, match="topic has 300 bytes"):
        one.listen("t" * 300)
    assert one.entry("here").version == version


def test_ephemeral_tuples_end_with_their_node_unless_they_were_replaced(bed, pair):
    one, two = pair
    with grapevine.connect(one.path) as node:
        for key in "own", "near", "far", "permanent":
            node.put(key, "old", ephemeral=True)
        until(lambda: two.get("far"))
        one.put("near", "old", ephemeral=True)
        two.put("far", "new", ephemeral=True)
        node.put("permanent", "new")
        with pytest.raises(grapevine.ConditionFailed):
            node.put("near", "refused", ephemeral=True, if_absent=True)
        until(lambda: one.get("far") == b"new")
    until(lambda: bed.agents[1].tuples() == {"near": "old", "far": "new", "permanent": "new"})
    one.put("later", "")
    until(lambda: two.get("later") is not None)
    assert len(two.entries()) == 4


def test_watches_yield_the_present_state_and_then_changes(bed, pair):
    one, two = pair
    two.put("a/1", "x")
    tuples, members = two.watch("a/"), two.watch_members()
    one.put("b/1", "unwatched")
    one.put("a/2", "y")
    assert [tuples.next(PATIENCE) for _ in range(2)] == [Change("a/1", b"x"), Change("a/2", b"y")]
    two.remove("a/1")
    assert tuples.next(PATIENCE) == Change("a/1", None)
    ids = {change.value.name: change.key for change in (members.next(PATIENCE), members.next(PATIENCE))}
    bed.agents[0].stop()
    until(lambda: members.next(PATIENCE) == Change(ids["m1"], None))
    assert [(member.name, member.is_self) for member in two.members()] == [("m2", True)]


def test_direct_messages_and_questions_reach_one_reader(pair):
    one, two = pair
    inbox = two.listen()
    one.send("m2", b"\xff")
    assert inbox.next(PATIENCE)[:4] == ("", b"\xff", "m1", True)
    assert one.ask("expired", within=0.05, partial=True) == []
    seen = []
    for _ in range(3):
        two.follow(two.questions(), lambda q: (seen.append(q), two.answer(q, q.data * 2)))
    for question in b"\xfe", b"x" * 100_000:
        assert one.ask(question, to="m2", within=PATIENCE) == [("m2", question * 2)]
    assert [len(q.data) for q in seen if q.data != b"expired"] == [1, 100_000]
    assert not two.answer(seen[-1], "again")
    with pytest.raises(grapevine.Error, match="no living member"):
        one.send("nobody", "")


def test_a_long_answer_is_whole_and_a_truncated_one_raises(bed):
    bed.agent("--answer", "seq 1000")
    bed.agent("--answer", "seq 1000", "--answer-limit", "3")
    whole = ("m1", "\n".join(map(str, range(1, 1001))).encode())
    with grapevine.connect(bed.agent().path) as node:
        until(lambda: len(node.members()) == 3)
        assert node.ask("", to="m1", within=PATIENCE) == [whole]
        with pytest.raises(grapevine.Truncated, match="m2 is truncated") as caught:
            node.ask("", to=["m1", "m2"], within=PATIENCE)
    assert caught.value.members == ["m2"] and sorted(caught.value.answers) == [whole, ("m2", b"1\n2")]


def test_a_missing_reply_raises_unless_a_partial_result_is_wanted(bed):
    bed.agent("--answer", "echo yes", "--tag", "role=web")
    bed.agent("--tag", "role=worker")
    bed.agent("--answer", "seq 1000", "--answer-limit", "3")
    with grapevine.connect(bed.agent().path) as node:
        until(lambda: len(node.members()) == 4)
        cases = ({}, ["m2", "m3"]), ({"tag": "role=w*"}, ["m2"]), ({"to": ["m1", "m2"]}, ["m2"])
        for audience, missing in cases:
            with pytest.raises(grapevine.Incomplete, match="partial=True") as caught:
                node.ask("", within=2, **audience)
            assert sorted(caught.value.members) == missing and caught.value.answers == [("m1", b"yes")]
        assert node.ask("", tag="role=w*", within=2, partial=True) == [("m1", b"yes")]
        assert node.ask("", tag="role=web", within=PATIENCE) == [("m1", b"yes")]
        assert node.ask("", tag="role=db") == []


def test_a_member_reaches_itself_and_a_failed_command_raises_with_its_reason(bed):
    bed.agent("--answer", "echo no table >&2; exit 3")
    with grapevine.connect(bed.agent("--answer", "cat").path) as node, node.listen() as inbox:
        until(lambda: len(node.members()) == 2)
        node.send("m2", "own")
        assert inbox.next(PATIENCE)[:4] == ("", b"own", "m2", True)
        with pytest.raises(grapevine.Incomplete, match=r"missing m1 \(.*3: no table\)") as caught:
            node.ask("x", to=["m1", "m2"], within=PATIENCE)
    assert caught.value.members == list(caught.value.failures) == ["m1"]
    assert caught.value.answers == [("m2", b"x")]


def test_threads_share_a_node_and_close_wakes_a_reader(pair):
    one, _ = pair
    with ThreadPoolExecutor(40) as pool:
        reading = pool.submit(list, one.listen("silent"))
        values = pool.map(lambda n: one.put(str(n), str(n), ephemeral=n % 2) and one.get(str(n)), range(400))
        assert list(values) == [b"%d" % n for n in range(400)]
        one.close()
        assert reading.result(PATIENCE) == []
    with pytest.raises(grapevine.Error, match="closed"):
        one.get("1")


def test_start_takes_the_agents_options_and_connect_finds_the_only_agent(bed):
    with grapevine.start(bind=f"{host()}:0", name="a", tag={"role": "web"}, offer=["db"]) as node:
        assert node.members()[0].tags == {"role": "web"}
        assert eventually_owners(node) == ["a"]
    bed.spawn(bed.program, "agent", "--name", "only", "--bind", f"{host()}:7001")
    for agent in None, 7001:
        with grapevine.connect(agent, timeout=PATIENCE) as node:
            assert node.members()[0].name == "only"


def eventually_owners(node):
    def owners():
        try:
            return node.owners("key", role="db")
        except grapevine.Error:
            return None
    return until(owners)


def test_a_failed_start_raises_the_agents_reason(bed):
    with pytest.raises(grapevine.Error, match="did you mean --join"):
        grapevine.start(jion="x")
    with pytest.raises(grapevine.Error, match="missing.keys"):
        grapevine.start(keys="missing.keys")
    with pytest.raises(grapevine.Unavailable, match="no agent is ready"):
        grapevine.start(bind=f"{host()}:0", join=f"{host()}:9", join_timeout="forever", timeout=1)
    with pytest.raises(grapevine.Unavailable, match="start one"):
        grapevine.connect(1, timeout=0)


def test_a_write_whose_agent_disconnects_is_not_repeated(bed):
    """The listener acts as an agent that crashes after it has read a write."""
    writes = []

    def serve(connection):
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
            for line in lines:
                if line.startswith(b"broadcast"):
                    return writes.append(line)
                connection.sendall(b'{"end":true,"ready":true}\n')

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=[listener.accept()[0]], daemon=True).start()

    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(bed.home / "socket"))
        listener.listen()
        threading.Thread(target=accept, daemon=True).start()
        with grapevine.connect(bed.home / "socket") as node, pytest.raises(grapevine.Unconfirmed):
            node.broadcast("news", "once")
        listener.shutdown(socket.SHUT_RDWR)
    assert len(writes) == 1


def test_the_package_has_the_agents_version(bed):
    version = re.search(r'\nversion = "(.*)"', (ROOT / "pyproject.toml").read_text())[1]
    assert subprocess.check_output([bed.program, "--version"], text=True).split()[1] == version
    assert grapevine.__version__ == version


def test_bulk_calls_write_and_remove_far_more_than_a_socket_holds(pair):
    one, two = pair
    tuples = {f"ü/{number}": b"%d" % number * 20 for number in range(20_000)} | {"ü/ %\udcff": b"\xff\n"}
    assert len(set(one.put_many(tuples, timeout=PATIENCE))) == len(tuples)
    with two.mirror("ü/") as mirror:
        until(lambda: len(mirror) == len(tuples))
        assert mirror.copy() == {key[2:]: value for key, value in tuples.items()}
        assert one.remove_many([*tuples, "ü/0", "absent"], timeout=PATIENCE) == len(tuples)
        until(lambda: not mirror)
    assert (one.put_many([]), one.remove_many([])) == ([], 0)


def test_bulk_calls_keep_the_order_end_holds_and_report_refusals(pair):
    one, _ = pair
    for key in "held", "gone":
        one.put(key, "old", ephemeral=True)
    versions = one.put_many([("k", "1"), ("held", "new"), ("k", "2")], expires=600)
    assert [(each.value, each.version) for each in map(one.entry, ["held", "k"])] == [
        (b"new", versions[1]), (b"2", versions[2])]
    assert one.entry("k").expires_at and not one.entry("held").is_ephemeral
    assert one.remove_many(["gone"]) == 1
    assert one._inner._held.is_empty
    with pytest.raises(grapevine.Error, match="first number 2"):
        one.put_many({"a": "1", "long": b"x" * 20_000_000, "b": "2"}, timeout=PATIENCE)
    assert one.get("b") == b"2"
    with pytest.raises(TypeError):
        one.remove_many("ab")
    with pytest.raises(TypeError):
        one.put_many(["ab", "cd"])


def test_put_many_writes_the_other_tuples_when_a_held_key_is_refused(pair):
    one, _ = pair
    one.put("held", "old", ephemeral=True)
    with pytest.raises(grapevine.Error, match="first number 2"):
        one.put_many({"a": "1", "held": b"x" * 70_000, "b": "2"})
    assert [one.get(key) for key in ("a", "held", "b")] == [b"1", b"old", b"2"]
