"""`grapevine tuples hold --check`."""

import re
import signal
import subprocess
import time
from pathlib import Path

import pytest
from agents import PATIENCE, Member, PythonBed, processes, until

# Each run waits for a file with its exit code, so the test decides when a check ends.
SCRIPT: str = (
    "echo >>runs; until [ -s code ]; do sleep 0.02; done; read -r code <code; rm code; "
    "echo output $code; echo errors $code >&2; exit $code")
HANGING: str = 'if [ -e hang ]; then trap "" TERM; HANGS="$PWD" sleep 600 & wait; fi'


def hold(bed: PythonBed, agent: Member, check: str, *options: str) -> subprocess.Popen[str]:
    timeout: list[str] = ["--timeout", "10m"] * ("--timeout" not in options)
    interval: list[str] = ["--interval", "50ms"] * ("--interval" not in options)
    with (bed.home / "log").open("w") as errors:
        return bed.spawn(
            bed.program, "tuples", "hold", "web/1", "up", "--agent", agent.path, "--check", check,
            *timeout, *interval, *options, stderr=errors)


def log(bed: PythonBed) -> str:
    return (bed.home / "log").read_text()


def hanging(bed: PythonBed) -> list[int]:
    return processes(f"HANGS={bed.home}")


def finish_checks(bed: PythonBed, *codes: int) -> None:
    """Returns when the check after these has begun."""
    runs: Path = bed.home / "runs"
    for code in codes:
        count: int = until(lambda: runs.exists() and runs.stat().st_size)
        (bed.home / "code").write_text(f"{code}\n")
        until(lambda: runs.stat().st_size > count)


@pytest.mark.parametrize("options, failures", [([], 3), (["--failures", "1"], 1)])
def test_the_tuple_lasts_from_a_success_until_enough_failures_in_a_row(
    bed: PythonBed, options: list[str], failures: int
) -> None:
    agent, too_few = bed.agent(), [1] * (failures - 1)
    program = hold(bed, agent, SCRIPT, *options)
    finish_checks(bed, 1)
    assert not agent.tuples()
    finish_checks(bed, 0)
    version: str = until(lambda: agent.ask("tuple-get web/1")[0].get("version"))
    finish_checks(bed, *too_few, 0, *too_few)
    assert agent.ask("tuple-get web/1")[0]["version"] == version
    finish_checks(bed, 7)
    until(lambda: not agent.tuples() and "output 7" in log(bed) and "errors 7" in log(bed))
    finish_checks(bed, 7, 7, 0)
    until(agent.tuples)
    assert log(bed).count("output 7") == 1 and "output 0" in log(bed)
    program.terminate()
    assert program.wait(PATIENCE) == 0


def test_the_tuple_returns_only_after_enough_successes_in_a_row(bed: PythonBed) -> None:
    agent = bed.agent()
    program = hold(bed, agent, SCRIPT, "--failures", "1", "--successes", "3")
    for recoveries in range(2):
        finish_checks(bed, 0, 0, 1, 0, 0)
        assert not agent.tuples() and log(bed).count("the check succeeds") == recoveries
        finish_checks(bed, 0)
        until(agent.tuples)
        finish_checks(bed, 1)
        until(lambda: not agent.tuples())
    assert re.findall(r"succeeded \((\d) of 3\)", log(bed)) == ["1", "2"] * 4
    program.terminate()
    assert program.wait(PATIENCE) == 0


def test_a_holder_that_stops_while_a_check_starts_kills_that_check(bed: PythonBed) -> None:
    agent = bed.agent()
    for _ in range(60):
        assert hold(bed, agent, 'kill -TERM $PPID; HANGS="$PWD" exec sleep 600').wait(PATIENCE) == 0
    until(lambda: not hanging(bed))


def test_a_holder_that_never_held_its_tuple_does_not_claim_so(bed: PythonBed) -> None:
    program = hold(bed, bed.agent(), "false")
    until(lambda: log(bed))
    program.terminate()
    assert program.wait(PATIENCE) == 0 and log(bed).endswith("stopping, so the tuple is not held\n")


def test_a_recovery_spares_the_tuple_of_another_writer(bed: PythonBed) -> None:
    agent = bed.agent()
    program = hold(bed, agent, "test ! -e sick", "--failures", "1")
    until(agent.tuples)
    (bed.home / "sick").touch()
    until(lambda: not agent.tuples())
    agent.request("tuple-put web/1 0")
    (bed.home / "sick").unlink()
    assert program.wait(PATIENCE) == 0 and "replaced" in log(bed) and agent.tuples()


def test_a_value_that_is_too_long_ends_the_holder(bed: PythonBed) -> None:
    program = hold(bed, bed.agent("--value-limit", "1"), "true")
    assert program.wait(PATIENCE) == 1 and "too long" in log(bed)


def test_a_check_that_hangs_fails_and_is_killed_with_its_children(bed: PythonBed) -> None:
    agent = bed.agent()
    hold(bed, agent, HANGING, "--timeout", "300ms")
    until(agent.tuples)
    (bed.home / "hang").touch()
    until(lambda: hanging(bed))
    until(lambda: not agent.tuples() and "timed out after 0.3 s" in log(bed))
    (bed.home / "hang").unlink()
    until(lambda: agent.tuples() and not hanging(bed))


def test_much_output_blocks_no_check_and_floods_no_log(bed: PythonBed) -> None:
    agent = bed.agent()
    program = hold(bed, agent, "yes | head -c 1000000", "--interval", "10m")
    until(lambda: agent.tuples() and log(bed))
    program.kill()
    until(lambda: not agent.tuples())
    assert len(log(bed)) < 100_000


def test_it_waits_for_an_absent_agent_and_checks_meanwhile(bed: PythonBed) -> None:
    agent = bed.agent()
    agent.stop()
    program = hold(bed, agent, SCRIPT)
    finish_checks(bed, 0, 0)
    agent.start()
    finish_checks(bed, 0)
    until(agent.tuples)
    agent.stop(signal.SIGKILL)
    finish_checks(bed, 1, 1, 1)
    agent.start()
    for _ in range(5):
        finish_checks(bed, 1)
        assert not agent.tuples()
    finish_checks(bed, 0)
    until(agent.tuples)
    agent.stop()
    program.terminate()
    assert program.wait(PATIENCE) == 0


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_during_a_check_removes_the_tuple_before_it_lingers(bed: PythonBed, number: int) -> None:
    agent = bed.agent()
    program = hold(bed, agent, HANGING, "--linger", "10m")
    until(agent.tuples)
    (bed.home / "hang").touch()
    until(lambda: hanging(bed))
    program.send_signal(number)
    until(lambda: not agent.tuples() and not hanging(bed))
    assert program.poll() is None


def test_it_exits_after_lingering_also_beside_a_silent_agent(bed: PythonBed) -> None:
    agent = bed.agent()
    program = hold(bed, agent, "true", "--interval", "10m", "--linger", "500ms")
    until(agent.tuples)
    with agent.paused():
        start: float = time.monotonic()
        program.terminate()
        assert program.wait(PATIENCE) == 0 and time.monotonic() >= start + 0.5
    until(lambda: not agent.tuples())


def test_wrong_usage_names_the_option_and_runs_nothing(bed: PythonBed) -> None:
    agent, check, command = bed.agent(), ["--check", "touch ran"], ["--", "touch", "ran"]
    for words in (
        ["--check"], ["--check", ""], [*check, *command], ["--interval", "0s", *check],
        ["--timeout", "0s", *check], ["--failures", "0", *check], ["--linger", "soon", *check],
        ["--interval", "1s", *command], ["--linger", "1s", *command], ["--successes", "0", *check],
    ):
        result = subprocess.run(
            [bed.program, "tuples", "hold", "--agent", agent.path, "k", "v", *words],
            capture_output=True, text=True, cwd=bed.home, timeout=PATIENCE)
        assert result.returncode == 64 and words[0] in result.stderr, words
    assert not (bed.home / "ran").exists() and not agent.tuples()
