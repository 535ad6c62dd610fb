"""Health checks and handlers that cannot be killed, and the orphans of those that can."""

import os
import signal
import subprocess
import time
from pathlib import Path

import pytest
from agents import PATIENCE, PythonBed, until

# Without this capability, root cannot signal the processes of other users.
WITHOUT_KILL: list[str] = ["setpriv", "--bounding-set=-kill", "--inh-caps=-kill"]
FIRST_PROCESS: list[str] = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
OTHER_USER: str = "setpriv --reuid=65534 sleep 600"
SURVIVORS: dict[str, str] = {
    "the shell": f"echo $$ >>hung; exec {OTHER_USER}",
    "a child": f"{OTHER_USER} & echo $! >>hung; wait",
    "a silent child": f"{OTHER_USER} >/dev/null 2>&1 & echo $! >>hung; wait",
    "another group": "setsid sleep 600 & echo $! >>hung; wait",
}


def require(*command: str) -> None:
    if subprocess.run(["env", *command], capture_output=True).returncode != 0:
        pytest.skip(f"needs root and {command[0]}")


def lines(file: Path) -> list[str]:
    return file.read_text().splitlines() if file.exists() else []


def hold(bed: PythonBed, wrapper: list[str], path: str, check: str, timeout: str) -> subprocess.Popen[str]:
    with (bed.home / "log").open("w") as errors:
        return bed.spawn(
            *wrapper, bed.program, "tuples", "hold", "web/1", "up", "--agent", path, "--check", check,
            "--interval", "50ms", "--timeout", timeout, "--failures", "20", stderr=errors)


@pytest.mark.parametrize("survivor", SURVIVORS)
def test_a_check_that_cannot_be_killed_fails_and_no_other_starts(bed: PythonBed, survivor: str) -> None:
    require(*WITHOUT_KILL, "setpriv", "--reuid=65534", "true")
    agent = bed.agent()
    hold(bed, WITHOUT_KILL, agent.path, f"if [ -e hang ]; then {SURVIVORS[survivor]}; fi", "1s")
    until(agent.tuples)
    (bed.home / "hang").touch()
    until(lambda: not agent.tuples())
    (process,) = lines(bed.home / "hung")
    assert sum("cannot be killed" in line for line in lines(bed.home / "log")) == 1
    (bed.home / "hang").unlink()
    os.kill(int(process), signal.SIGKILL)
    until(agent.tuples)


@pytest.mark.parametrize("survivor", ["the shell", "a child"])
def test_a_handler_that_cannot_be_killed_fails_and_holds_back_the_next(bed: PythonBed, survivor: str) -> None:
    require(*WITHOUT_KILL, "setpriv", "--reuid=65534", "true")
    agent = bed.agent("--on", f"tuple:a/={SURVIVORS[survivor]}", "--on-timeout", "1s", wrapper=WITHOUT_KILL)

    def failures() -> int:
        return agent.log.read_text().count("cannot be killed")

    for key in "a/1", "a/2":
        agent.request(f"tuple-put {key} 0")
    until(failures)
    time.sleep(1)
    (process,) = lines(agent.home / "hung")
    os.kill(int(process), signal.SIGKILL)
    until(lambda: failures() == 2)
    # Both events count as handled, so the shutdown reports none.
    assert agent.stop() == 0
    assert sum('"event":"handler"' in line for line in lines(agent.log)) == 2
    os.kill(int(lines(agent.home / "hung")[1]), signal.SIGKILL)


def test_as_the_first_process_it_reaps_the_children_of_killed_checks(bed: PythonBed) -> None:
    require(*FIRST_PROCESS, "true")
    check: str = "cat /proc/[0-9]*/stat | grep -c ') Z ' >>zombies; sleep 600 | cat"
    hold(bed, FIRST_PROCESS, bed.agent().path, check, "200ms")
    until(lambda: len(lines(bed.home / "zombies")) >= 10)
    # A check may begin before the two children of the previous check are reaped.
    assert max(map(int, lines(bed.home / "zombies"))) <= 2


def test_zombies_that_nobody_reaps_hold_back_no_check(bed: PythonBed) -> None:
    require(*FIRST_PROCESS, "true")
    wrapper: list[str] = [*FIRST_PROCESS, "sh", "-c", f'"$@" & exec sleep {PATIENCE * 2}', "-"]
    hold(bed, wrapper, bed.agent().path, "echo >>runs; sleep 600 | cat", "200ms")
    until(lambda: len(lines(bed.home / "runs")) >= 5)
