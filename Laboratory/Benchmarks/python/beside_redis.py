"""Measures the Python package at two agents beside redis-py at one Redis, in turns.

Usage: beside_redis.py GRAPEVINE BROKERS

One process sends messages of 100 bytes, and another receives them. The first also loads, reads and removes
keys in bulk, with the batch calls and with pipelines on raw sockets. Exit code 2 means a missed target.
"""

import functools
import importlib
import multiprocessing
import os
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Protocol

import grapevine
from Bed import Bed

ROUNDS: int = 5
PAYLOAD: bytes = b"x" * 100
# Messages of a pipelined call.
BATCH: int = 100
# All keys have the same length.
KEYS: list[str] = [f"bulk/{number:04}" for number in range(10_000)]
# Requests that a raw socket sends before it reads their responses.
PIPELINE: int = 1_000


class Client(Protocol):
    # The raw requests that write, read and remove a key.
    requests: tuple[bytes, bytes, bytes]

    def send(self, topic: str, messages: list[bytes]) -> None: ...
    def listen(self, topic: str) -> Iterator[bytes]: ...
    def reader(self) -> Callable[[], object]: ...
    def load(self) -> object: ...
    def read_all(self) -> int: ...
    def remove_all(self) -> int: ...
    def dial(self) -> socket.socket: ...


def resp(*words: bytes | None) -> bytes:
    """Encodes a Redis command, with a placeholder for a key in place of None."""
    return b"*%d\r\n" % len(words) + b"".join(
        b"$%d\r\n%b\r\n" % (len(word or KEYS[0]), word or b"%b") for word in words)


class Package:
    requests: tuple[bytes, bytes, bytes] = (
        b"tuple-put %%b %d\n%b" % (len(PAYLOAD), PAYLOAD), b"tuple-get %b\n", b"tuple-remove %b\n")

    def __init__(self, path: str) -> None:
        self._node: grapevine.Node = grapevine.connect(path)

    def send(self, topic: str, messages: list[bytes]) -> None:
        self._node.broadcast(topic, *messages)

    def listen(self, topic: str) -> Iterator[bytes]:
        return (
            event.data if isinstance(event, grapevine.Message) else sys.exit(event.text)
            for event in self._node.listen(topic))

    def reader(self) -> Callable[[], object]:
        self._node.put("flags/checkout", "on")
        flags: grapevine.Mirror = self._node.mirror("flags/")
        return lambda: flags["checkout"]

    def load(self) -> object:
        return self._node.put_many(dict.fromkeys(KEYS, PAYLOAD))

    def read_all(self) -> int:
        return len(self._node.entries("bulk/"))

    def remove_all(self) -> int:
        return self._node.remove_many(KEYS)

    def dial(self) -> socket.socket:
        link: socket.socket = socket.socket(socket.AF_UNIX)
        link.settimeout(30)
        link.connect(self._node.path)
        exchange(link, b"keep-open\n", 1)
        return link


class RedisPy:
    requests: tuple[bytes, bytes, bytes] = (
        resp(b"SET", None, PAYLOAD), resp(b"GET", None), resp(b"DEL", None))

    def __init__(self, port: int) -> None:
        self._port: int = port
        self._redis: Any = importlib.import_module("redis").Redis("127.0.0.1", port)

    def send(self, topic: str, messages: list[bytes]) -> None:
        if len(messages) == 1:
            self._redis.publish(topic, messages[0])
            return
        pipeline: Any = self._redis.pipeline(transaction=False)
        for message in messages:
            pipeline.publish(topic, message)
        pipeline.execute()

    def listen(self, topic: str) -> Iterator[bytes]:
        subscriber: Any = self._redis.pubsub()
        subscriber.subscribe(topic)
        subscriber.get_message(timeout=30)
        return (event["data"] for event in subscriber.listen())

    def reader(self) -> Callable[[], object]:
        self._redis.set("flags/checkout", "on")
        return lambda: self._redis.get("flags/checkout")

    def load(self) -> object:
        return self._redis.mset(dict.fromkeys(KEYS, PAYLOAD))

    def read_all(self) -> int:
        return len(KEYS) - int(self._redis.mget(KEYS).count(None))

    def remove_all(self) -> int:
        return int(self._redis.delete(*KEYS))

    def dial(self) -> socket.socket:
        link: socket.socket = socket.create_connection(("127.0.0.1", self._port), timeout=30)
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return link


def exchange(link: socket.socket, requests: bytes, lines: int) -> None:
    """Sends requests, and reads so many lines of responses."""
    link.sendall(requests)
    while lines > 0:
        chunk: bytes = link.recv(1 << 16)
        if not chunk or b'"error"' in chunk or b"-ERR" in chunk:
            sys.exit(f"a pipelined request has failed: {chunk[:200]!r}")
        lines -= chunk.count(b"\n")


def echo(connect: Callable[[], Client], is_listening: Any) -> None:
    """Answers each empty message with the number of messages before it."""
    client: Client = connect()
    messages: Iterator[bytes] = client.listen("out")
    is_listening.set()
    count: int = 0
    for message in messages:
        count += bool(message)
        if not message:
            client.send("back", [b"%d" % count])
            count = 0


def microseconds(step: Callable[[], object], count: int) -> float:
    start: float = time.perf_counter()
    for _ in range(count):
        step()
    return (time.perf_counter() - start) / count * 1e6


def measure(client: Client, replies: Iterator[bytes], read: Callable[[], object]) -> dict[str, float]:
    def rate(calls: int, batch: int) -> float:
        start: float = time.perf_counter()
        for _ in range(calls):
            client.send("out", [PAYLOAD] * batch)
        client.send("out", [b""])
        if int(next(replies)) != calls * batch:
            sys.exit("messages are missing")
        return calls * batch / (time.perf_counter() - start)

    return {
        "messages a second, singly": rate(5_000, 1),
        f"messages a second, {BATCH} a call": rate(300, BATCH),
        "round trip, µs": statistics.median(microseconds(lambda: rate(0, 0), 1) for _ in range(500)),
        "read of a flag, µs": microseconds(read, 5_000),
    }


def measure_bulk(client: Client) -> dict[str, float]:
    def batched(call: Callable[[], int]) -> float:
        return microseconds(lambda: call() == len(KEYS) or sys.exit("keys are missing"), 1) / len(KEYS)

    def pipelined(request: bytes, lines: int) -> float:
        pipelines: list[bytes] = [
            b"".join(request % key.encode() for key in KEYS[first:first + PIPELINE])
            for first in range(0, len(KEYS), PIPELINE)]
        with client.dial() as link:
            return microseconds(
                lambda: exchange(link, pipelines.pop(), lines * PIPELINE), len(pipelines)) / PIPELINE

    return {
        "bulk load, µs a key": microseconds(client.load, 1) / len(KEYS),
        "bulk read, µs a key": batched(client.read_all),
        "bulk removal, µs a key": batched(client.remove_all),
        "pipelined load, µs a key": pipelined(client.requests[0], lines=1),
        "pipelined read, µs a key": pipelined(client.requests[1], lines=2),
        "pipelined removal, µs a key": pipelined(client.requests[2], lines=1),
    }


def start_redis(bed: Bed, brokers: Path, primary: int | None = None) -> int:
    """Starts a server, or a replica of the server at a port, and returns its port."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
    libraries: str = ":".join(map(str, brokers.glob("usr/lib/*-linux-gnu")))
    server: subprocess.Popen[bytes] = bed.spawn(
        brokers / "usr/bin/redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "",
        "--dir", bed.folder, "--repl-diskless-sync-delay", "0",
        *(["--replicaof", "127.0.0.1", str(primary)] if primary else []),
        env={**os.environ, "LD_LIBRARY_PATH": libraries}, stdout=subprocess.PIPE)
    ready: bytes = b"Finished with success" if primary else b"Ready to accept"
    if not any(ready in line for line in server.stdout or []):
        sys.exit("Redis has not started: run 'make brokers'")
    return port


def main(program: str, brokers: Path) -> int:
    with Bed() as bed:
        port: int = start_redis(bed, brokers)
        first: grapevine.Node = bed.enter_context(grapevine.start(program=program, bind="127.0.0.1:0"))
        second: grapevine.Node = bed.enter_context(
            grapevine.start(program=program, bind="127.0.0.1:0", join=first.members()[0].address))
        for connect in functools.partial(Package, second.path), functools.partial(RedisPy, port):
            context = multiprocessing.get_context("spawn")
            is_listening = context.Event()
            process = context.Process(target=echo, args=(connect, is_listening))
            process.start()
            bed.callback(process.kill)
            is_listening.wait(30)
        clients: list[Client] = [Package(first.path), RedisPy(port)]
        ends = [(client, client.listen("back"), client.reader()) for client in clients]
        runs: list[list[dict[str, float]]] = [[measure(*end) for end in ends] for _ in range(ROUNDS)]
        # The first agent replicates each write to the second, so Redis gets a replica for these rows.
        start_redis(bed, brokers, primary=port)
        for run in runs:
            for figures, client in zip(run, clients):
                figures.update(measure_bulk(client))
    print("| | grapevine | redis-py | ratio |\n|---|---|---|---|")
    ratios: list[float] = []
    for name in runs[0][0]:
        own, other = (statistics.median(run[side][name] for run in runs) for side in (0, 1))
        ratios.append(statistics.median(run[0][name] / run[1][name] for run in runs))
        print(f"| {name} | {own:,.1f} | {other:,.1f} | {ratios[-1]:.3f} |")
    return 0 if min(ratios[:2]) >= 0.5 and ratios[3] <= 0.01 and max(ratios[4:]) <= 3 else 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2]).resolve()))
