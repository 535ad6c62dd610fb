"""Measures the tuples of three agents beside three members of etcd, in turns.

Usage: beside_etcd.py GRAPEVINE ETCD

etcd confirms a write from a majority, and an agent from its own disk.
"""

import os
import re
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path

from Bed import Bed, Failure, now, run, until
from stores import Agents, Etcd, Store, Writer

ROUNDS: int = 3
# Writers, calls of each, and keys in a call. 128 is the default of etcd's --max-txn-ops.
LOADS: dict[str, tuple[int, int, int]] = {
    "1 writer": (1, 300, 1), "16 writers": (16, 60, 1), "batches of 128": (1, 250, 128)}
# Agents commit the writes of other members within a second, and that work counts too.
COMMIT_SECONDS: float = 1.1


def new_value() -> bytes:
    return os.urandom(50).hex().encode()


def processor_seconds(store: Store) -> float:
    # The clock that clock_getcpuclockid(3) returns on Linux. /proc counts only hundredths of a second.
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in store.processes)


def megabytes(store: Store, name: str) -> float:
    """Returns the members' mean of a field of proc_pid_status(5)."""
    texts: list[str] = [Path(f"/proc/{process.pid}/status").read_text() for process in store.processes]
    return statistics.mean(int(re.findall(rf"{name}:\s+(\d+)", text)[0]) for text in texts) * 1024 / 1e6


def delays(store: Store, key: bytes) -> dict[str, float]:
    """Times writes from their start until a watcher has them, which may precede the confirmation."""
    write: Writer = store.writer()
    changes: Iterator[bytes] = store.watch(key)
    times: list[float] = []

    def arrival(value: bytes) -> float:
        if value not in next(changes):
            raise Failure("the watcher has missed a write")
        return now()

    with ThreadPoolExecutor(1) as pool:
        for _ in range(100):
            value: bytes = new_value()
            end: Future[float] = pool.submit(arrival, value)
            time.sleep(0.01)
            start: float = now()
            write([key], value)
            times.append((end.result() - start) * 1e3)
    time.sleep(COMMIT_SECONDS)
    return {
        "delay to a watcher, median ms": statistics.median(times),
        "delay to a watcher, 95th percentile ms": statistics.quantiles(times, n=20)[-1]}


def writes(store: Store, prefix: bytes, load: str) -> dict[str, float]:
    """Times writes of new keys, until another member has each writer's last one."""
    clients, calls, batch = LOADS[load]
    writers: list[Writer] = [store.writer() for _ in range(clients)]

    def work(client: int) -> None:
        for call in range(calls):
            keys: list[bytes] = [b"%b/%02d/%06d" % (prefix, client, call * batch + n) for n in range(batch)]
            value: bytes = new_value()
            writers[client](keys, value)
        until(lambda: store.has(keys[-1], value), "the last write arrives", step=0.005)

    start, spent = now(), processor_seconds(store)
    with ThreadPoolExecutor(clients) as pool:
        list(pool.map(work, range(clients)))
    seconds, count = now() - start, clients * calls * batch
    time.sleep(COMMIT_SECONDS)
    return {
        f"{load}: writes a second": count / seconds,
        f"{load}: processor µs a write": (processor_seconds(store) - spent) / count * 1e6}


def measure(store: Store, turn: int) -> dict[str, float]:
    figures: dict[str, float] = delays(store, b"flag/%d" % turn)
    for number, load in enumerate(LOADS):
        figures |= writes(store, b"config/%d%d" % (turn, number), load)
    return figures


def main(program: str, etcd: Path) -> None:
    version: str = run(etcd, "--version").split()[2]
    # /tmp may be in memory.
    with Bed(program, below="/var/tmp") as bed:
        stores: list[Store] = [Agents(bed), Etcd(bed, etcd)]
        runs: list[list[dict[str, float]]] = [
            [measure(store, turn) for store in stores] for turn in range(ROUNDS)]
        rows: dict[str, list[float]] = {
            name: [statistics.median(turn[side][name] for turn in runs) for side in (0, 1)]
            for name in runs[0][0]}
        keys: int = ROUNDS * sum(clients * calls * batch for clients, calls, batch in LOADS.values())
        rows[f"resident MB of a member, {keys:,} keys"] = [megabytes(store, "VmRSS") for store in stores]
        rows["the same without mapped files"] = [megabytes(store, "RssAnon") for store in stores]
    print(f"| | Grapevine | etcd {version} | ratio |\n|---|---|---|---|")
    for name, (own, other) in rows.items():
        print(f"| {name} | {own:,.1f} | {other:,.1f} | {own / other:.2f} |")
    print("\netcd confirms a write from a majority, and an agent from its own disk.")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]).resolve())
