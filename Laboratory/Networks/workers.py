"""Runs each situation in a process of its own, and leaves nothing behind.

A worker has its own process group, network namespace and mounts. Its hosts and files exist only in those
mounts. So killing the group is all the cleanup: the kernel removes the rest with the last process.
"""

import contextlib
import multiprocessing
import multiprocessing.connection
import os
import signal
import tempfile
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from multiprocessing.connection import Connection
from pathlib import Path

from agents import Launcher
from network import Lateness, Network
from situations import Figures, Situation
from system import CLONE_NEWNET, CLONE_NEWNS, Failure, call

# More situations at once make the timers of two processors late.
SIDE_BY_SIDE = 8
# Seconds that a situation may take beyond its duration.
SETUP_TIMEOUT = 90

MS_REC = 0x4000
MS_PRIVATE = 0x4_0000
PR_SET_PDEATHSIG = 1
PR_SET_CHILD_SUBREAPER = 36


@dataclass(frozen=True)
class Measurement:
    figures: Figures
    lateness: Lateness


Outcome = Measurement | Failure


def measure_all(situations: Iterable[Situation], program: Path, relay: Path) -> dict[Situation, Outcome]:
    """Runs the cheap situations side by side, the longest first, and then the others one by one."""
    ordered = sorted(situations, key=lambda situation: -situation.duration)
    # Adopts the children of killed workers, in order to wait for them.
    call("prctl", PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    with tempfile.TemporaryDirectory(prefix="grapevine-networks-") as folder:
        launcher = Launcher(program, Path(folder))
        cheap = _run([each for each in ordered if not each.runs_alone], SIDE_BY_SIDE, launcher, relay)
        return cheap | _run([each for each in ordered if each.runs_alone], 1, launcher, relay)


def _run(pending: list[Situation], at_once: int, launcher: Launcher, relay: Path) -> dict[Situation, Outcome]:
    outcomes: dict[Situation, Outcome] = {}
    running: list[_Worker] = []
    try:
        while pending or running:
            while pending and len(running) < at_once:
                with _signals_deferred():
                    running.append(_Worker(pending.pop(0), launcher, relay))
            ready = multiprocessing.connection.wait([worker.pipe for worker in running])
            for worker in [worker for worker in running if worker.pipe in ready]:
                outcomes[worker.situation] = worker.outcome()
                with _signals_deferred():
                    running.remove(worker)
                    worker.kill()
    finally:
        with _signals_deferred():
            for worker in running:
                worker.kill()
    return outcomes


@contextlib.contextmanager
def _signals_deferred() -> Iterator[None]:
    before = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM, signal.SIGHUP})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, before)


class _Worker:
    def __init__(self, situation: Situation, launcher: Launcher, relay: Path) -> None:
        self.situation = situation
        self.pipe, writer = multiprocessing.Pipe(duplex=False)
        parent = os.getpid()
        self._pid = os.fork()
        if self._pid == 0:
            _work(situation, launcher, relay, writer, parent)
        # Both processes create the group, because either may run first.
        os.setpgid(self._pid, self._pid)
        writer.close()

    def outcome(self) -> Outcome:
        try:
            outcome: Outcome = self.pipe.recv()
        except EOFError:
            return Failure("the measuring process was killed")
        return outcome

    def kill(self) -> None:
        """Kills the worker and all that it has started, and waits until they have exited."""
        os.killpg(self._pid, signal.SIGKILL)
        with contextlib.suppress(ChildProcessError):
            while True:
                os.waitpid(-self._pid, 0)
        self.pipe.close()


def _work(situation: Situation, launcher: Launcher, relay: Path, pipe: Connection, parent: int) -> None:
    """Measures in the forked process, sends the outcome, and kills its own group. It never returns."""
    try:
        os.setpgid(0, 0)
        _end_with(parent)
        pipe.send(_measure(situation, launcher, relay))
    finally:
        _kill_own_group()


def _kill_own_group(*_: object) -> None:
    os.killpg(os.getpid(), signal.SIGKILL)


def _end_with(parent: int) -> None:
    """Kills this group when the parent exits, even by SIGKILL."""
    signal.signal(signal.SIGTERM, _kill_own_group)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    call("prctl", PR_SET_PDEATHSIG, signal.SIGTERM, 0, 0, 0)
    if os.getppid() != parent:
        _kill_own_group()


def _measure(situation: Situation, launcher: Launcher, relay: Path) -> Outcome:
    signal.signal(signal.SIGALRM, _time_out)
    signal.alarm(int(situation.duration) + SETUP_TIMEOUT)
    try:
        isolate(launcher.folder)
        network = Network(relay)
        figures = situation.measure(network, launcher)
        return Measurement(figures, network.stop())
    except Failure as failure:
        return failure
    except Exception as error:
        return Failure(f"{type(error).__name__}: {error}")


def _time_out(*_: object) -> None:
    raise Failure("the measurement timed out")


def isolate(folder: Path) -> None:
    """Enters new namespaces, with empty file systems for the hosts' names and the agents' files."""
    try:
        call("unshare", CLONE_NEWNET | CLONE_NEWNS)
        call("mount", None, b"/", None, MS_REC | MS_PRIVATE, None)
        for path in Path("/run/netns"), folder:
            path.mkdir(exist_ok=True)
            call("mount", b"tmpfs", bytes(path), b"tmpfs", 0, None)
    except PermissionError as error:
        raise Failure(f"cannot create namespaces ({error.strerror}). In a container, use --privileged.")
