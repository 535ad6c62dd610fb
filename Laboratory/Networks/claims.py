"""Runs a demonstration in namespaces, and prints whether each of its claims holds."""

import shutil
import sys
from collections.abc import Callable, Iterator

from Bed import Bed, Failure, Switch
from Bed.isolation import isolate

# Whether each one holds, and its text.
Claims = Iterator[tuple[bool, str]]


def show(claims: Callable[[Bed, Switch], Claims], *tools: str) -> int:
    """Returns the exit code: 2 if a claim does not hold, and 77 if the machine lacks something."""
    if len(sys.argv) != 2:
        sys.exit(f"usage: {sys.argv[0]} GRAPEVINE")
    try:
        if not all(map(shutil.which, tools)):
            raise Failure(f"this needs the commands {' and '.join(tools)}")
        switch = Switch(bed := Bed(sys.argv[1], below=isolate()))
    except Failure as reason:
        print(f"skipped: {reason}", file=sys.stderr)
        return 77
    failures = 0
    with bed:
        for is_true, text in claims(bed, switch):
            print("  yes " if is_true else "  NO  ", text, flush=True)
            failures += not is_true
    print(f"{failures} do not hold." if failures else "All holds.")
    return 2 if failures else 0
