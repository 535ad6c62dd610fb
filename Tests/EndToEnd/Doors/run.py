"""Checks what programs see at every interface, while their servers restart, crash and lose the network.

Without seeds, fixed sequences have each kind of event. A seed draws the servers and the events. Servers are
network namespaces, so all traffic stays among them.
"""

import argparse
import os
import subprocess
import sys
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack
from itertools import repeat
from pathlib import Path

import exceptions
import sequences
from Bed import Bed
from cluster import Cluster
from oracle import Oracle
from verdict import passes

MODULES = "Grapevine", "GrapevineCore", "GrapevineTransport", "GrapevinePlatform", "CGrapevineLinux"


def run(options: argparse.Namespace, seed: int | str) -> tuple[bool, Counter[str]]:
    """Returns whether the sequence passed, and how often it needed each exception."""
    def play(bed: Bed, oracle: Oracle, ending: ExitStack) -> None:
        cluster = Cluster(bed, oracle, options.reader, seed, options.timeout)
        ending.callback(lambda: [server.discard() for server in cluster.servers])
        sequences.play(cluster, options.released)

    oracle = Oracle()
    return passes(f"Doors: {seed}", options.build / "grapevine", play, oracle), oracle.exceptions


def build_reader(build: Path) -> str:
    subprocess.run([
        "swiftc", "-parse-as-library", "-swift-version", "6", "-I", build / "Modules", "-Xcc",
        f"-fmodule-map-file={build}/CGrapevineLinux.build/module.modulemap", "-lresolv",
        "-o", build / "doors-reader", Path(__file__).with_name("Reader.swift"),
        *[line for line in (build / "grapevine.product/Objects.LinkFileList").read_text().splitlines()
          if any(f"/{module}.build/" in line for module in MODULES)],
    ], check=True)
    return str(build / "doors-reader")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the folder in which the agent was built")
    parser.add_argument("--seed", type=int, help="the first seed")
    parser.add_argument("--runs", type=int, default=1, help="the number of seeds")
    parser.add_argument("--jobs", type=int, default=3 * os.cpu_count(), help="the sequences that run at once")
    parser.add_argument("--only", choices=sequences.FIXED, action="append", help="a fixed sequence")
    parser.add_argument("--reader", type=os.path.abspath, help="Reader.swift, if it is built already")
    # The released agent of `.ci/run` is not optimized. It catches up so slowly that its back pressure
    # delays messages between the other servers beyond the oracle's limit.
    parser.add_argument(
        "--released", type=os.path.abspath,
        help="the first server's agent, which is not judged: an optimized build, as 'make upgrade' makes")
    # A large message whose sender was killed holds later ones back for two minutes.
    parser.add_argument("--timeout", type=float, default=160, help="the seconds for readers to catch up")
    options = parser.parse_args()
    if subprocess.run("unshare --net --mount --time ip link add type veth", shell=True).returncode:
        print("Doors: SKIPPED, since they need root, and namespaces of the network and the time.")
        return 0
    options.reader = options.reader or build_reader(options.build.resolve())
    fixed = options.only or sequences.FIXED
    seeds = fixed if options.seed is None else range(options.seed, options.seed + options.runs)
    with ProcessPoolExecutor(options.jobs, max_tasks_per_child=1) as pool:
        verdicts, counts = zip(*pool.map(run, repeat(options), seeds))
    print(exceptions.table(sum(counts, Counter())))
    return int(not all(verdicts))


if __name__ == "__main__":
    sys.exit(main())
