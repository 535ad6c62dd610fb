"""Follows the manual's pages about containers from their own text, under a real kubelet and Docker engine.

Usage: PYTHONPATH=Tests/EndToEnd run.py TOOLS IMAGE [PATTERN]

TOOLS is the folder that `make containers` fills with programs, and IMAGE is the archive of `make image`.
Each stage runs in a new sandbox, one stage after the other.
"""

import re
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

import alert_tests
import compose_tests
import pod_tests
import sandbox
from Bed.system import exit_on_signals
from cluster import Cluster
from engine import Engine
from shell import Shell

# A test may return a figure to print.
Test = Callable[[Any], str | None]


class Stage(NamedTuple):
    """Tests that share one cluster or engine."""

    start: Callable[[], object]
    tests: list[Test]
    at_once: int = 1


def tests_of(*modules: ModuleType) -> list[Test]:
    return [test for module in modules for name, test in vars(module).items() if name.startswith("test_")]


# The test of the DNS cache restarts the name server and needs quick deploys, so nothing runs beside it.
IPV6_TESTS: list[Test] = [
    pod_tests.test_two_quick_deploys_of_one_replica_outlast_the_dns_cache,
    pod_tests.test_a_backup_is_restored_into_a_cluster_with_another_key,
]
OTHER_TESTS: list[Test] = [test for test in tests_of(alert_tests, pod_tests) if test not in IPV6_TESTS]
STAGES: dict[str, Stage] = {
    "Docker": Stage(Engine, tests_of(compose_tests)),
    "IPv6": Stage(lambda: Cluster("6"), IPV6_TESTS),
    # These tests mostly wait.
    "dual stack": Stage(lambda: Cluster("46"), OTHER_TESTS, at_once=4),
}


def selected(stage: Stage, pattern: str) -> list[Test]:
    return [test for test in stage.tests if re.search(pattern, test.__name__)]


def passes(test: Test, system: object) -> bool:
    start: float = time.monotonic()
    sentence: str = test.__name__.removeprefix("test_").replace("_", " ")
    try:
        figure: str | None = test(system)
    except Exception:
        print(f"{traceback.format_exc()}Containers: FAILED to show that {sentence}.", flush=True)
        return False
    details: str = (f"{figure}, " if figure else "") + f"{time.monotonic() - start:.0f} s"
    print(f"Containers: {sentence} ({details}).", flush=True)
    return True


def run_stage(name: str, pattern: str) -> int:
    """Runs inside the sandbox."""
    # Outside the sandbox, a kubelet or an engine would reconfigure this machine.
    assert Path.cwd() == sandbox.WORK, "a stage must run in the sandbox"
    stage: Stage = STAGES[name]
    try:
        system: object = stage.start()
    except Exception:
        print(Shell().attempt("tail -n 5 ./*.log")[1], flush=True)
        raise
    with ThreadPoolExecutor(stage.at_once) as pool:
        return int(not all(list(pool.map(lambda test: passes(test, system), selected(stage, pattern)))))


def main(tools: str, image: str, pattern: str = "") -> int:
    if missing := sandbox.obstacle():
        sys.exit(f"'make containers' needs {missing}.")
    names: list[str] = [name for name, stage in STAGES.items() if selected(stage, pattern)]
    if not names:
        sys.exit(f"No test matches '{pattern}'.")
    exit_on_signals()
    command: list[str] = [sys.executable, "-B", str(Path(__file__).resolve()), "--stage"]
    codes: list[int] = [
        sandbox.run_inside([*command, name, pattern], Path(tools).resolve(), Path(image).resolve())
        for name in names
    ]
    return int(any(codes))


if __name__ == "__main__":
    sys.exit(run_stage(*sys.argv[2:]) if sys.argv[1] == "--stage" else main(*sys.argv[1:]))
