"""Measures Python's requests to a role at two agents beside a queue group of nats-py, in turns.

Usage: beside_nats.py GRAPEVINE BROKERS

One process sends requests of 64 bytes, and another returns them. NATS runs as one server, and as a cluster of
two, where a request passes as many processes as with two agents.
"""

import asyncio
import functools
import importlib
import multiprocessing
import socket
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grapevine
import grapevine.aio
from Bed import Bed

ROUNDS: int = 5
PAYLOAD: bytes = b"x" * 64
# Requests in flight, and the requests of a round.
LOADS: dict[int, int] = {1: 1_000, 64: 6_400}


async def serve(kind: str, address: str, is_serving: Any) -> None:
    async def echo(request: grapevine.Request) -> bytes:
        return request.data

    async def respond(message: Any) -> None:
        await message.respond(message.data)

    if kind == "asyncio":
        await (await grapevine.aio.connect(address)).serve(kind, echo, limit=64)
    elif kind == "threads":
        grapevine.connect(address).serve(kind, lambda request: request.data)
    else:
        client: Any = await importlib.import_module("nats").connect(address)
        await client.subscribe("echo", queue="workers", cb=respond)
        await client.flush()
    is_serving.set()
    await asyncio.Event().wait()


def run_server(kind: str, address: str, is_serving: Any) -> None:
    asyncio.run(serve(kind, address, is_serving))


async def with_tasks(request: Callable[[], Awaitable[object]], in_flight: int, count: int) -> None:
    async def repeat() -> None:
        for _ in range(count // in_flight):
            await request()

    await asyncio.gather(*[repeat() for _ in range(in_flight)])


async def with_threads(node: grapevine.Node, in_flight: int, count: int) -> None:
    def repeat(_: int) -> None:
        for _ in range(count // in_flight):
            node.request("threads", PAYLOAD)

    with ThreadPoolExecutor(in_flight) as threads:
        list(threads.map(repeat, range(in_flight)))


async def measure(agent: str, brokers: dict[str, str]) -> None:
    node: grapevine.aio.AsyncNode = await grapevine.aio.connect(agent)
    callers: dict[str, Callable[[int, int], Awaitable[None]]] = {
        "grapevine, asyncio": functools.partial(with_tasks, lambda: node.request("asyncio", PAYLOAD)),
        "grapevine, threads": functools.partial(with_threads, grapevine.connect(agent))}
    for name, address in brokers.items():
        client: Any = await importlib.import_module("nats").connect(address)
        callers[name] = functools.partial(with_tasks, functools.partial(client.request, "echo", PAYLOAD, 30))
    times: dict[tuple[str, int], list[float]] = {}
    for _ in range(ROUNDS):
        for in_flight, count in LOADS.items():
            for name, caller in callers.items():
                start: float = time.perf_counter()
                await caller(in_flight, count)
                times.setdefault((name, in_flight), []).append((time.perf_counter() - start) / count * 1e6)
    print("| µs a request |", " | ".join(f"{each} in flight" for each in LOADS), "|\n|---|---|---|")
    for name in callers:
        print(f"| {name} |", " | ".join(f"{statistics.median(times[name, each]):.1f}" for each in LOADS), "|")


def free_address() -> str:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return f"nats://127.0.0.1:{probe.getsockname()[1]}"


def start_nats(bed: Bed, brokers: Path, *options: str) -> str:
    address: str = free_address()
    bed.spawn(
        brokers / "usr/sbin/nats-server", "-a", "127.0.0.1", "-p", address.rpartition(":")[2],
        "-l", "/dev/null", *options)
    return address


def main(program: str, brokers: Path) -> None:
    with Bed() as bed:
        single: str = start_nats(bed, brokers)
        routes: list[str] = [free_address(), free_address()]
        near, far = (
            start_nats(bed, brokers, "--cluster_name", "bench", "--cluster", own, "--routes", other)
            for own, other in (routes, routes[::-1]))
        first: grapevine.Node = bed.enter_context(grapevine.start(program=program, bind="127.0.0.1:0"))
        second: grapevine.Node = bed.enter_context(
            grapevine.start(program=program, bind="127.0.0.1:0", join=first.members()[0].address))
        for server in ("asyncio", second.path), ("threads", second.path), ("nats", single), ("nats", far):
            context = multiprocessing.get_context("spawn")
            is_serving = context.Event()
            process = context.Process(target=run_server, args=(*server, is_serving))
            process.start()
            bed.callback(process.kill)
            is_serving.wait(30)
        # The route between the NATS servers is retried each second.
        time.sleep(2)
        asyncio.run(measure(first.path, {"nats-py, one server": single, "nats-py, two servers": near}))


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]).resolve())
