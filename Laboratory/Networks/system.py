"""Commands, system calls, threads and waits. Times are seconds of the monotonic clock."""

import contextlib
import ctypes
import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterable

CLONE_NEWNS = 0x0002_0000
CLONE_NEWNET = 0x4000_0000

now = time.monotonic


class Failure(Exception):
    """Prevents a measurement. Its text is for the user."""


def run(*command: str, lines: Iterable[str] = ()) -> str:
    """Runs a command with the lines as its input, and returns its output."""
    text = "".join(line + "\n" for line in lines)
    result = subprocess.run(command, input=text, capture_output=True, text=True, errors="replace")
    if result.returncode != 0:
        raise Failure(f"`{' '.join(command)}` failed: {result.stderr.strip()}")
    return result.stdout


def call(name: str, *arguments: object) -> None:
    """Calls a function of the C library that Python 3.11 lacks."""
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments) != 0:
        code = ctypes.get_errno()
        raise OSError(code, f"{name}: {os.strerror(code)}")


def background(work: Callable[[], None]) -> None:
    """Runs work in a thread, which ends quietly when its socket or pipe breaks."""
    def work_quietly() -> None:
        with contextlib.suppress(OSError):
            work()
    threading.Thread(target=work_quietly, daemon=True).start()


def wait_until(condition: Callable[[], bool], timeout: float, step: float = 0.05) -> bool:
    """Polls the condition, and returns whether it held before the timeout."""
    deadline = now() + timeout
    while not condition():
        if now() > deadline:
            return False
        time.sleep(step)
    return True
