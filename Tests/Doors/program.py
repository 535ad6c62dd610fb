"""A program with the Python package. It prints what its listener and its mirror see, and holds a tuple.

Usage: program.py SOCKET KEY [released]
"""

import json
import os
import sys

import grapevine


def show(*words):
    line = json.dumps(words).encode() + b"\n"
    while line:
        line = line[os.write(1, line):]


node = grapevine.connect(sys.argv[1], timeout=None)
news, mirror, shown = node.listen("news", timeout=None), node.mirror("k-", timeout=None), None
if "released" not in sys.argv:
    node.put(sys.argv[2], "up", ephemeral=True, timeout=None)
show("placed")
while True:
    try:
        event = news.next(timeout=0.1)
        if isinstance(event, grapevine.Loss):
            show("loss", event.reason)
        else:
            mark = "history" if event.is_history else "repeated" if event.may_be_repeated else "new"
            show("message", event.data.split()[0].decode(), mark)
    except TimeoutError:
        pass
    is_stale = mirror.is_stale
    state = {"k-" + key: value.decode() for key, value in mirror.items()}, is_stale
    if state != shown:
        show("mirror", *(shown := state))
