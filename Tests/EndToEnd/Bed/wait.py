"""The bounded wait. Times are seconds of the monotonic clock."""

import time
from collections.abc import Callable
from typing import TypeVar

from .system import Failure

# Chosen here: far beyond what a step takes on a busy machine.
TIMEOUT = 120

Value = TypeVar("Value")
now = time.monotonic


def holds(condition: Callable[[], Value], seconds: float = TIMEOUT, step: float = 0.05) -> Value:
    """Polls until the result is true or the time is over, and returns the last result."""
    end = now() + seconds
    while not (result := condition()) and now() < end:
        time.sleep(step)
    return result


def until(
    condition: Callable[[], Value | None], what: str = "", seconds: float = TIMEOUT, step: float = 0.05
) -> Value:
    """Returns the first true result, or fails."""
    if result := holds(condition, seconds, step):
        return result
    raise Failure(f"not within {seconds:g} s: {what or 'the condition holds'}")
