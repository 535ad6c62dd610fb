"""The clocks of all timeouts and message ages. They keep running while an application's tests freeze time.

freezegun replaces `time.time` and `time.monotonic`, also where a module has imported them by name. It leaves
`time.clock_gettime` alone (`_freeze_time.start` in its api.py).
"""

from collections.abc import Callable
from functools import partial
from time import CLOCK_MONOTONIC, CLOCK_REALTIME, clock_gettime

monotonic: Callable[[], float] = partial(clock_gettime, CLOCK_MONOTONIC)
# Seconds since 1970.
time: Callable[[], float] = partial(clock_gettime, CLOCK_REALTIME)
