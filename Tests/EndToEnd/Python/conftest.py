"""Gives each test a folder and agents of its own, and checks that nothing is left behind."""

import compileall
import contextlib
import os
import signal
import tempfile
from pathlib import Path

import pytest
from agents import PythonBed, processes, until
from Bed import ROOT

import grapevine

# A test runner's thread may have blocked signals, and the programs of the tests would inherit that.
signal.pthread_sigmask(signal.SIG_SETMASK, [])
# Each of those programs would otherwise compile the package.
compileall.compile_dir(ROOT / "Python/grapevine", quiet=2)


def pytest_addoption(parser):
    parser.addoption("--grapevine", default=ROOT / ".build/release/grapevine", help="the command")
    parser.addoption("--released", help="the previous release's command, as COMMIT/grapevine")


@pytest.fixture
def bed(request, monkeypatch):
    with PythonBed() as bed:
        home, folder = bed.home, str(bed.home)
        for name in "bin", "tmp", "run":
            (home / name).mkdir()
        (home / "bin/grapevine").symlink_to(Path(request.config.getoption("grapevine")).resolve())
        for name, value in {
            "PATH": f"{home}/bin:{os.environ['PATH']}", "TMPDIR": f"{home}/tmp",
            "XDG_RUNTIME_DIR": f"{home}/run",
            "PYTHONDONTWRITEBYTECODE": "1", "PYTHONPATH": f"{ROOT}/Python:{ROOT}/Tests/EndToEnd",
        }.items():
            monkeypatch.setenv(name, value)
        monkeypatch.delenv("GRAPEVINE_AGENT", raising=False)
        monkeypatch.setattr(tempfile, "tempdir", f"{home}/tmp")
        bed.program = str(home / "bin/grapevine")
        try:
            yield bed
            bed.kill_all()
            # Forks end with their input.
            bed.pipes.close()
            print(*bed.log_ends(), sep="\n")
            until(lambda: not processes(folder))
            assert not list((home / "tmp").iterdir())
        finally:
            # Only this test's processes have its folder in their environment.
            for process in processes(folder):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(process, signal.SIGKILL)


@pytest.fixture
def pair(bed):
    """Nodes at two agents."""
    with grapevine.connect(bed.agent().path) as one, grapevine.connect(bed.agent().path) as two:
        until(lambda: len(one.members()) == 2)
        yield one, two
