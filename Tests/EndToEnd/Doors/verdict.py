"""Plays a sequence in a bed of its own, and prints the oracle's verdict."""

import shutil
import tempfile
import threading
import traceback
from collections.abc import Callable
from contextlib import ExitStack

from Bed import Bed, now
from oracle import Oracle

# The stack ends what the sequence has started, after the verdict and before the bed.
Play = Callable[[Bed, Oracle, ExitStack], None]


def passes(title: str, program: str, play: Play, oracle: Oracle) -> bool:
    """Needs a process of its own, since it takes the exceptions of all threads."""
    start = now()

    def note(error: BaseException | None) -> None:
        oracle.faults.append(f"{oracle.event}: {''.join(traceback.format_exception(error))}")

    threading.excepthook = lambda end: note(end.exc_value)
    with Bed(program) as bed, ExitStack() as ending:
        try:
            play(bed, oracle, ending)
        except Exception as error:
            note(error)
        has_failed, lines = bool(oracle.faults), oracle.faults[:]
        if has_failed:
            logs = tempfile.mkdtemp(prefix="grapevine-doors-")
            for log in bed.folder.glob("*.log"):
                shutil.copy(log, logs)
            lines.append(f"The logs are in {logs}.")
        count = f" with {oracle.deliveries} deliveries" * bool(oracle.deliveries)
        result = "FAILED" if has_failed else "passed" + count
        print("\n  ".join([f"{title}: {result} after {now() - start:.0f} s.", *lines]), flush=True)
    return not has_failed
