"""A worker that keeps using its agent while a deploy happens, and reports what it has noticed."""

import fcntl
import json
import os
import signal
import subprocess
from pathlib import Path
from typing import Any

from agents import PATIENCE, PythonBed, until
from Bed import ROOT
from test_sharing import info

# It uses only the public calls of the previous release.
PROGRAM: str = """
    import json, threading
    node = grapevine.start(**json.loads(sys.argv[1]), timeout=None)
    node.put("flag", "on")
    node.put(f"held/{os.getpid()}", "", ephemeral=True)
    mirror, done = node.mirror(), threading.Event()
    report = dict(errors=[], losses=[], heard=[], written=[], gone=[], removed=[])

    def hear(event):
        if isinstance(event, grapevine.Loss):
            report["losses"].append(event.reason)
        else:
            report["heard"].append(int(event.data))

    def see(change):
        if change.value is None and not change.key.startswith("gone/"):
            report["removed"].append(change.key)

    def write():
        for number in range(1_000_000):
            if done.wait(0.002):
                return
            try:
                node.put(f"n/{number}", "", timeout=None)
                report["written"].append(f"n/{number}")
                node.put(f"gone/{number}", "", timeout=None)
                node.remove(f"gone/{number}", timeout=None)
                report["gone"].append(f"gone/{number}")
                assert node.get("flag", timeout=None) == mirror["flag"] == b"on"
            except Exception as error:
                report["errors"].append(type(error).__name__)

    node.follow(node.listen("news"), hear)
    node.follow(node.watch(), see)
    node.follow(node.questions(), lambda question: node.answer(question, "yes"))
    (writer := threading.Thread(target=write, daemon=True)).start()
    print(node.path)
    for line in sys.stdin:
        done.set()
        writer.join()
        print(json.dumps(report))
    """


class Worker:
    def __init__(self, bed: PythonBed, tree: Path = ROOT, **options: object) -> None:
        self.process: subprocess.Popen[str] = bed.python(
            PROGRAM, json.dumps(options, default=str), env={**os.environ, "PYTHONPATH": f"{tree}/Python"})
        self.path: str = self.process.stdout.readline().strip()
        until(lambda: info(self.path)["tuples"] > 5)

    def report(self) -> dict[str, Any]:
        """Stops the writes, and returns what the worker has noticed so far."""
        print(file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def stop(self) -> None:
        self.process.communicate("", PATIENCE)
        assert self.process.returncode == 0


def check_tuples(node: Any, worker: Worker) -> None:
    """Checks that a replaced agent has every confirmed write, and that no reader saw a partial map."""
    report: dict[str, Any] = worker.report()
    missing: set[str] = set(report["written"]) - {entry.key for entry in node.entries("n/")}
    assert not missing, f"{sorted(missing)} of {len(report['written'])}"
    returned = [entry for entry in node.entries("gone/") if entry.key in report["gone"]]
    assert not returned, returned
    assert set(report["errors"]) <= {"Unconfirmed"}
    assert set(report["removed"]) <= {f"held/{worker.process.pid}"}
    until(lambda: node.get(f"held/{worker.process.pid}") == b"")


def next_version(bed: PythonBed, fault: str = "") -> str:
    """Returns a command that claims a higher version. `fault` is a line of shell that runs first."""
    (script := bed.home / "next").write_text(
        f'#!/bin/sh\n[ "$1" = --version ] && exec echo grapevine 99.0.0\n{fault}\nexec {bed.program} "$@"\n')
    script.chmod(0o755)
    return str(script)


def freeze(programs: list[subprocess.Popen[str]], agent: str) -> None:
    """Stops programs that share an agent. A program that was stopped with a lock would block all others."""
    path: Path = Path(agent)
    with open(path.with_suffix(".lock"), "a") as claim, open(path.with_name("start.lock")) as turn:
        for lock in claim, turn:
            fcntl.flock(lock, fcntl.LOCK_EX)
        for program in programs:
            program.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, program.pid, os.WSTOPPED | os.WNOWAIT)
