"""Health checks, handlers and `--answer` commands that cannot be killed, and the orphans of killed ones."""

import os
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from agents import PATIENCE, PythonBed, until

import grapevine

# Without this capability, root cannot signal the processes of other users.
WITHOUT_KILL: list[str] = ["setpriv", "--bounding-set=-kill", "--inh-caps=-kill"]
FIRST_PROCESS: list[str] = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
OTHER_USER: str = "setpriv --reuid=65534 sleep 600"
SURVIVORS: dict[str, str] = {
    "the shell": f"echo $$ >>hung; exec {OTHER_USER}",
    "a child": f"{OTHER_USER} & echo $! >>hung; wait",
    "a silent child": f"{OTHER_USER} >/dev/null 2>&1 & echo $! >>hung; wait",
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
    (report,) = [line for line in lines(bed.home / "log") if "cannot be killed" in line]
    assert f"(process group {os.getpgid(int(process))})" in report
    (bed.home / "hang").unlink()
    os.kill(int(process), signal.SIGKILL)
    until(agent.tuples)


def test_a_daemon_of_a_killed_check_holds_back_no_check(bed: PythonBed) -> None:
    agent = bed.agent()
    # The daemon inherits the output of the first check, which times out.
    check: str = "if [ ! -e daemon ]; then setsid sleep 600 & echo $! >daemon; wait; fi"
    hold(bed, [], agent.path, check, "1s")
    until(agent.tuples)
    os.kill(int(lines(bed.home / "daemon")[0]), signal.SIGKILL)
    assert "timed out" in (log := (bed.home / "log").read_text()) and "cannot be killed" not in log


def test_requests_that_expire_behind_an_answer_that_cannot_be_killed_never_run(bed: PythonBed) -> None:
    require(*WITHOUT_KILL, "setpriv", "--reuid=65534", "true")
    # Too much output triggers the kill sooner than the timeout of 60 s.
    flood: str = "setpriv --reuid=65534 sh -c 'head -c 2000000 /dev/zero; exec sleep 600'"
    command: str = f'q=$(cat); echo $q >>runs; [ $q != flood ] || {{ echo $$ >hung; exec {flood}; }}; echo ok'
    agent = bed.agent("--answer", command, wrapper=WITHOUT_KILL)
    with grapevine.connect(bed.agent().path) as node, ThreadPoolExecutor() as pool:
        until(lambda: len(node.members()) == 2)
        with pytest.raises(grapevine.Truncated):
            node.ask("flood", within=PATIENCE)
        assert "cannot be killed" in agent.log.read_text()
        assert not node.ask("expired", within=1, partial=True)
        waiting = pool.submit(node.ask, "open", within=PATIENCE)
        time.sleep(1)
        assert lines(agent.home / "runs") == ["flood"]
        os.kill(int(lines(agent.home / "hung")[0]), signal.SIGKILL)
        assert [answer for _, answer in waiting.result(PATIENCE)] == [b"ok"]
    assert lines(agent.home / "runs") == ["flood", "open"]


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
