"""Measures the Python package at two agents beside redis-py at one Redis, in turns.

Usage: beside_redis.py GRAPEVINE BROKERS

One process sends messages of 100 bytes, and another receives them. The first also loads, reads and removes
keys in bulk. Exit code 2 means a missed target.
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
KEYS: list[str] = [f"bulk/{number}" for number in range(10_000)]


class Client(Protocol):
    def send(self, topic: str, messages: list[bytes]) -> None: ...
    def listen(self, topic: str) -> Iterator[bytes]: ...
    def reader(self) -> Callable[[], object]: ...
    def load(self) -> object: ...
    def read_all(self) -> object: ...
    def remove_all(self) -> object: ...


class Package:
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

    def read_all(self) -> object:
        return self._node.entries("bulk/")

    def remove_all(self) -> object:
        return self._node.remove_many(KEYS)


class RedisPy:
    def __init__(self, port: int) -> None:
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

    def read_all(self) -> object:
        return self._redis.mget(KEYS)

    def remove_all(self) -> object:
        return self._redis.delete(*KEYS)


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


def measure(client: Client, replies: Iterator[bytes], read: Callable[[], object]) -> dict[str, float]:
    def rate(calls: int, batch: int) -> float:
        start: float = time.perf_counter()
        for _ in range(calls):
            client.send("out", [PAYLOAD] * batch)
        client.send("out", [b""])
        if int(next(replies)) != calls * batch:
            sys.exit("messages are missing")
        return calls * batch / (time.perf_counter() - start)

    def microseconds(step: Callable[[], object], count: int) -> float:
        start: float = time.perf_counter()
        for _ in range(count):
            step()
        return (time.perf_counter() - start) / count * 1e6

    return {
        "messages a second, singly": rate(5_000, 1),
        f"messages a second, {BATCH} a call": rate(300, BATCH),
        "round trip, µs": statistics.median(microseconds(lambda: rate(0, 0), 1) for _ in range(500)),
        "read of a flag, µs": microseconds(read, 5_000),
        "bulk load, µs a key": microseconds(client.load, 1) / len(KEYS),
        "bulk read, µs a key": microseconds(client.read_all, 1) / len(KEYS),
        "bulk removal, µs a key": microseconds(client.remove_all, 1) / len(KEYS),
    }


def start_redis(bed: Bed, brokers: Path) -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port: int = probe.getsockname()[1]
    libraries: str = ":".join(map(str, brokers.glob("usr/lib/*-linux-gnu")))
    server: subprocess.Popen[bytes] = bed.spawn(
        brokers / "usr/bin/redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "",
        env={**os.environ, "LD_LIBRARY_PATH": libraries}, stdout=subprocess.PIPE)
    if not any(b"Ready to accept" in line for line in server.stdout or []):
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
    print("| | grapevine | redis-py | ratio |\n|---|---|---|---|")
    ratios: list[float] = []
    for name in runs[0][0]:
        own, other = (statistics.median(run[side][name] for run in runs) for side in (0, 1))
        ratios.append(statistics.median(run[0][name] / run[1][name] for run in runs))
        print(f"| {name} | {own:,.1f} | {other:,.1f} | {ratios[-1]:.3f} |")
    return 0 if min(ratios[:2]) >= 0.5 and ratios[3] <= 0.01 and max(ratios[4:]) <= 3 else 2


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], Path(sys.argv[2]).resolve()))
