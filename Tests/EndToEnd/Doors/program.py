"""A program with the Python package. It prints what its listener and its mirror see, and holds a tuple.

Usage: program.py SOCKET KEY [released]
"""

import json
import os
import sys
import time

import grapevine

# The bytes a second that it handles: more than any traffic, and less than an agent fetches after a cut.
RATE = 10_000_000


def show(*words):
    line = json.dumps(words).encode() + b"\n"
    while line:
        line = line[os.write(1, line):]


node = grapevine.connect(sys.argv[1], timeout=None)
news, mirror, shown = node.listen("news", timeout=None), node.mirror("k-", timeout=None), None
if "released" not in sys.argv:
    node.put(sys.argv[2], "up", ephemeral=True, timeout=None)
show("placed")
busy_until = looked_at = 0.0
while True:
    try:
        event = news.next(timeout=0.1)
        if isinstance(event, grapevine.Loss):
            show("loss", event.reason)
        else:
            mark = "history" if event.is_history else "repeated" if event.may_be_repeated else "new"
            show("message", int(event.data[:20].split()[0]), mark)
            busy_until = max(busy_until, time.monotonic() - 0.01) + len(event.data) / RATE
            if (work := busy_until - time.monotonic()) > 0.01:
                time.sleep(work)
    except TimeoutError:
        pass
    if time.monotonic() < looked_at + 0.02:
        continue
    looked_at, is_stale = time.monotonic(), mirror.is_stale
    state = {"k-" + key: value.decode() for key, value in mirror.items()}, is_stale
    if state != shown:
        show("mirror", *(shown := state))
