"""Commands, system calls, signals and threads."""

import ctypes
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
Word = str | Path


class Failure(Exception):
    """Ends a check or a measurement. Its text is for the user."""


def run(*command: Word, input: str = "", check: bool = True, timeout: float = 120, **popen: Any) -> str:
    """Runs a command, and returns its output."""
    done: subprocess.CompletedProcess[str] = subprocess.run(
        command, input=input, capture_output=True, text=True, errors="replace", timeout=timeout, **popen)
    if check and done.returncode != 0:
        printed = (done.stdout + done.stderr).strip()
        raise Failure(f"`{' '.join(map(str, command))}` exited with {done.returncode}: {printed}")
    return done.stdout


def call(name: str, *arguments: object) -> None:
    """Calls a function of the C library that Python 3.11 lacks."""
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments) != 0:
        code = ctypes.get_errno()
        raise OSError(code, f"{name}: {os.strerror(code)}")


def beside(work: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def exit_on_signals() -> None:
    # Exiting by an exception runs the cleanup. A signal that is ignored, as under nohup, stays ignored.
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda received, _: sys.exit(128 + received))
