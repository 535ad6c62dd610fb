"""The rules of Examples/nginx/follow.py, round by round. Each machine has one agent and one backend."""

import runpy
import sys

import pytest
from agents import PythonBed, until
from Bed import ROOT

example = runpy.run_path(str(ROOT / "Examples/nginx/follow.py"))
# The numbers of tuples and of agents. A stale mirror has no number of agents.
Round = tuple[int, int | None]
CALM: list[Round] = [(8, 8)] * 20


def sizes(rounds: list[Round], before: list[Round] = CALM) -> list[int]:
    """Returns the length of the list after each round. The file has eight backends at the start."""
    backends, lengths = example["Backends"](set(map(str, range(8)))), []
    for tuples, agents in before + rounds:
        backends.update(set(map(str, range(tuples))), agents)
        lengths.append(len(backends.listed))
    return lengths[len(before):]


@pytest.mark.parametrize("value", [b"10.0.0.4:1", b"10.0.0.4:65535", b"[fd00::A]:80"])
def test_an_address_is_accepted(value: bytes) -> None:
    assert example["is_address"](value)


@pytest.mark.parametrize("value", [
    b"", b":8000", b"10.0.0.4", b"10.0.0.4:0", b"10.0.0.4:65536", b"10.0.0.256:80", b"0.0.0.0:80", b"web:80",
    b"10.0.0.4:80\n", b"10.0.0.4:80; down", b"fd00::4:80", b"[10.0.0.4]:80", b"[fe80::1%;]:80", b"\xff:80"])
def test_another_value_is_logged_once(value: bytes, caplog: pytest.LogCaptureFixture) -> None:
    assert not any(example["is_address"](value) for _ in range(2))
    assert len(caplog.records) == 1


@pytest.mark.parametrize("value, written", [
    ("10.0.0.4:80", "10.0.0.4:80"), ("[1:2:3:4:5:6:7::]:80", "[1:2:3:4:5:6:7:0]:80"),
    ("[::2:3:4:5:6:7:8]:80", "[0:2:3:4:5:6:7:8]:80"), ("[FD00:0:0:0:0:0:0:000A]:80", "[fd00::a]:80")])
def test_the_file_has_the_usual_spelling_of_an_address(
    bed: PythonBed, value: str, written: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    (bed.home / "bin/nginx").symlink_to("/bin/true")
    (file := bed.home / "backends.conf").touch()
    monkeypatch.setenv("GRAPEVINE_AGENT", (agent := bed.agent()).path)
    agent.request(f"tuple-put web/a {len(value)}", value.encode())
    bed.spawn(sys.executable, ROOT / "Examples/nginx/follow.py", "web/", file)
    assert until(file.read_text) == f"server {written};\n"


def test_an_addition_is_immediate_and_a_removal_waits_one_round() -> None:
    assert sizes([(9, 8), (1, 8), (1, 8)]) == [9, 9, 1]


def test_the_list_is_never_empty() -> None:
    assert sizes([(0, 8)] * 100 + [(1, 8)]) == [8] * 100 + [1]


def test_a_stale_mirror_only_adds_and_holders_have_time_to_return() -> None:
    assert sizes([(9, None)] + [(1, None)] * 100 + [(7, 8)] * 6) == [9] * 106 + [7]


def test_the_loss_of_half_of_the_agents_freezes_the_list_for_a_minute() -> None:
    assert sizes([(4, 8)] + [(4, 4)] * 71) == [8] * 71 + [4]


def test_the_loss_of_fewer_does_not() -> None:
    assert sizes([(5, 5)] * 2) == [8, 5]


def test_backends_return_when_their_agents_vanish_seconds_after_them() -> None:
    assert sizes([(1, 8)] * 5 + [(1, 1)] * 60)[5:] == [8] * 60


def test_an_upgrade_that_spreads_over_seconds_is_one_outage() -> None:
    assert sizes([(count, count) for count in range(7, 0, -1)]) == [8, 7, 6, 8, 8, 8, 8]


def test_an_agent_that_returns_before_the_others_keeps_their_backends() -> None:
    assert set(sizes([(8, None)] * 100 + [(2, 2)] * 60)) == {8}


def test_the_freeze_ends_when_all_backends_are_back() -> None:
    assert sizes([(1, 1)] * 5 + [(1, 8)] * 5 + [(8, 8), (7, 8), (7, 8)]) == [8] * 12 + [7]


def test_machines_that_leave_one_by_one_never_freeze_the_list() -> None:
    rounds: list[Round] = [(count, count) for count in range(7, 0, -1) for _ in range(10)]
    assert sizes(rounds)[1::10] == [7, 6, 5, 4, 3, 2, 1]


def test_a_start_during_an_outage_keeps_the_file_for_a_minute() -> None:
    assert sizes([(1, 1)] * 62, before=[]) == [8] * 61 + [1]


def test_another_start_corrects_the_file_soon() -> None:
    assert sizes([(7, 7)] * 6, before=[]) == [8] * 5 + [7]
