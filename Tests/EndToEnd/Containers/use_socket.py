"""Runs in the application's container: the agent's control socket serves tuples, and refuses `leave`."""

import os
import socket

import grapevine

with grapevine.connect() as node:
    node.put("own", "up")
    assert node.get("own") == b"up"

with socket.socket(socket.AF_UNIX) as control:
    control.connect(os.environ["GRAPEVINE_AGENT"])
    control.sendall(b"leave\n")
    assert "only for the agent's user" in control.makefile().readline()
