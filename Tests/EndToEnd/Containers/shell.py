"""Shell commands and waits inside the sandbox."""

import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from Bed import Failure, holds, wait
from sandbox import WORK

Value = TypeVar("Value")
# Seconds for one script. The longest script is three rollouts, in which each pod may wait for the DNS cache.
SCRIPT_TIMEOUT: int = 900


class Shell:
    """Runs scripts in a folder, after a prelude that sets their variables."""

    def __init__(self, folder: Path = WORK, prelude: str = "") -> None:
        self.folder: Path = folder
        self.prelude: str = prelude

    def _command(self, script: str) -> list[str]:
        return ["bash", "-eo", "pipefail", "-c", f"{self.prelude}\n{script}"]

    def attempt(self, script: str, input: str = "") -> tuple[int, str]:
        """Returns the exit code, and the output together with the errors."""
        done: subprocess.CompletedProcess[str] = subprocess.run(
            self._command(script), cwd=self.folder, input=input, text=True, errors="replace",
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=SCRIPT_TIMEOUT)
        return done.returncode, done.stdout.strip()

    def run(self, script: str, input: str = "") -> str:
        code, output = self.attempt(script, input)
        if code != 0:
            raise Failure(f"exit code {code} of\n{script}\n{output}")
        return output

    def succeeds(self, script: str) -> bool:
        return self.attempt(script)[0] == 0

    def start(self, name: str, script: str) -> subprocess.Popen[bytes]:
        """Starts a script whose output goes to the file NAME.log."""
        with (self.folder / f"{name}.log").open("ab") as log:
            return subprocess.Popen(
                self._command(script), cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def log(self, name: str) -> str:
        return (self.folder / f"{name}.log").read_text(errors="replace")


def until(condition: Callable[[], Value | None], what: str, seconds: float = 240) -> Value:
    """Returns the first true result. Most conditions start processes, so it polls slowly."""
    return wait.until(condition, what, seconds, step=1)


def never(condition: Callable[[], object], what: str, seconds: float) -> None:
    if holds(condition, seconds, step=2):
        raise Failure(f"within {seconds:g} s: {what}")
