"""Runs in the application's container: fills the map, and publishes more than the agent's memory can hold.

It prints the number of tuples that it wrote."""

import itertools
import json
import os
import socket

LENGTH: int = 10_000


def put(key: str) -> bool:
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(os.environ["GRAPEVINE_AGENT"])
        control.sendall(f"tuple-put {key} {LENGTH} no-wait\n".encode() + b"x" * LENGTH)
        answer: dict[str, object] = json.loads(control.makefile().readline())
    assert "version" in answer or "full" in str(answer), answer
    return "version" in answer


count: int = next(number for number in itertools.count() if not put(f"key/{number}"))
with socket.create_connection(("127.0.0.1", 6379)) as stalled:
    stalled.sendall(b"SUBSCRIBE flood\r\n")
    with socket.create_connection(("127.0.0.1", 6379)) as publisher, publisher.makefile() as replies:
        for _ in range(200_000_000 // LENGTH):
            publisher.sendall(b"PUBLISH flood " + b"x" * LENGTH + b"\r\n")
            assert replies.readline().startswith(":")
print(count)
