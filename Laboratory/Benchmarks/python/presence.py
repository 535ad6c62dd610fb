"""Measures presence in the Python package at two agents beside the usual recipe for Redis with a replica.

Usage: presence.py GRAPEVINE BROKERS

The recipe is a hash for each room, and a message for each join and leave. It omits the heartbeats that it
would need to remove the users of a crashed server. One caller waits for every call. It runs on a worker
thread, like the handlers of a threaded server.
"""

import importlib
import json
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grapevine
from Bed import Bed, wait
from beside_redis import start_redis

ROOMS: list[str] = [f"room {number}" for number in range(10_000)]
CONNECTIONS: list[tuple[str, str]] = [
    (ROOMS[number % len(ROOMS)], f"user {number}") for number in range(100_000)]
METADATA: dict[str, str] = {"status": "here"}
STEPS: list[str] = ["track, µs", "list a room at the second server, µs", "untrack, µs"]


def microseconds(step: Callable[[int], object], count: int) -> float:
    start: float = time.perf_counter()
    for number in range(count):
        step(number)
    return (time.perf_counter() - start) / count * 1e6


def measure(
    track: Callable[[str, str], object], size: Callable[[str], int], untrack: Callable[[str, str], object]
) -> list[float]:
    users: int = len(CONNECTIONS) // len(ROOMS)
    times: list[float] = [microseconds(lambda number: track(*CONNECTIONS[number]), len(CONNECTIONS))]
    wait.until(lambda: size(ROOMS[-1]) == users, "the last room is complete")
    times.append(microseconds(
        lambda number: size(ROOMS[number]) == users or sys.exit("users are missing"), len(ROOMS)))
    times.append(microseconds(lambda number: untrack(*CONNECTIONS[number]), len(CONNECTIONS)))
    wait.until(lambda: size(ROOMS[-1]) == 0, "the last room is empty")
    return times


def measure_package(program: str) -> list[float]:
    with grapevine.start(program=program, bind="127.0.0.1:0") as first:
        with grapevine.start(program=program, bind="127.0.0.1:0", join=first.members()[0].address) as second:
            tracked: dict[str, grapevine.Connection] = {}
            return measure(
                lambda room, user: tracked.setdefault(user, first.presence(room).track(user, METADATA)),
                lambda room: len(second.presence(room).list()), lambda _, user: tracked.pop(user).untrack())


def measure_redis(brokers: Path) -> list[float]:
    with Bed() as bed:
        port: int = start_redis(bed, brokers)
        redis: Any = importlib.import_module("redis")
        first, second = (redis.Redis("127.0.0.1", each) for each in (port, start_redis(bed, brokers, port)))

        def track(room: str, user: str) -> None:
            first.pipeline(False).hset(room, user, json.dumps(METADATA)).publish(room, user).execute()

        return measure(
            track, lambda room: len({user: json.loads(data) for user, data in second.hgetall(room).items()}),
            lambda room, user: first.pipeline(False).hdel(room, user).publish(room, user).execute())


def main(program: str, brokers: Path) -> None:
    print(f"| {len(CONNECTIONS):,} connections in {len(ROOMS):,} rooms | grapevine | redis-py | ratio |")
    print("|---|---|---|---|")
    for step, own, other in zip(STEPS, measure_package(program), measure_redis(brokers)):
        print(f"| {step} | {own:,.1f} | {other:,.1f} | {own / other:.2f} |")


if __name__ == "__main__":
    with ThreadPoolExecutor(1) as worker:
        worker.submit(main, sys.argv[1], Path(sys.argv[2]).resolve()).result()
