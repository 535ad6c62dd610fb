"""Servers under traffic, and the verdict after each event."""

import itertools
import random
import subprocess
import time

import traffic
from Bed import Bed, Network, beside, holds, now
from oracle import Oracle
from server import Kind, Server

# The seconds between two messages of a server.
INTERVAL = 0.05


class Cluster:
    def __init__(self, bed: Bed, oracle: Oracle, reader: str, seed: int | str, timeout: float) -> None:
        self.bed, self.oracle, self.reader, self.network = bed, oracle, reader, Network(bed)
        self.timeout, self.seed, self.numbers = timeout, seed, itertools.count(1)
        self.servers: list[Server] = []
        # The servers that the present events have chosen.
        self.affected: list[Server] = []
        self.is_publishing, self.is_writing, self.interval = True, True, INTERVAL
        # Whether every ready member must have the tuple k-anchor, and the writes that must be in the map.
        self.has_anchor, self.confirmed = False, {}

    def add(self, kind: Kind, program: str | None = None) -> Server:
        server = Server(self, f"server{next(self.numbers)}", kind, program)
        self.affected.append(server)
        self.servers.append(server)
        for work in traffic.publish, traffic.write:
            beside(work, server, random.Random(f"{self.seed} {server.name}"))
        return server

    def others(self, server):
        return [other for other in self.servers if other is not server]

    def bystanders(self) -> list[Server]:
        return [server for server in self.servers if server not in self.affected]

    def will_kill(self, server: Server, lasts_until: float) -> None:
        survivors = [reader for other in self.bystanders() for reader in other.readers.values()]
        self.oracle.will_kill(server.run, survivors, lasts_until)

    def set(self, server, key, value, lifetime=""):
        """Writes or removes a key that no traffic touches."""
        assert server.put(key, value, lifetime) if value else server.ask(f"tuple-remove {key}")[-1]["found"]
        self.confirmed[key] = value

    def probe(self, server):
        """Uses an agent that may still be joining, as its application does at its start."""
        backup = server.home / "backup"
        saving = subprocess.Popen(
            [server.agent.program, "tuples", "backup", "--force", backup, "--agent", server.agent.control],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        for request in "tuple-get k-anchor", "tuple-list k-anchor", "members":
            *found, end = server.ask(request)
            if not found and end.get("ready", True):
                server.report(f"{request}: a partial map passed for the whole")
        if server.put("k-anchor", "default", "if-absent"):
            server.report("if-absent: the cluster's tuple was overwritten")
            self.confirmed["k-anchor"] = "default"
        if saving.wait(120) == 0 and b"k-anchorset" not in backup.read_bytes():
            server.report("backup: a confirmed backup lacks the cluster's tuple")

    # The verdict.

    def differences(self, server):
        """Yields what the readers of a server have built wrongly."""
        tuples, living = server.tuples(), server.living()
        held = {key: value for each in self.servers for key, value in each.held().items()}
        for name, found, expected in (
            ("the map", tuples, self.servers[0].tuples()),
            ("confirmed writes", {key: tuples.get(key) for key in self.confirmed}, self.confirmed),
            ("the members", {"alive": len(living)}, {"alive": 2 * len(self.servers)}),
            ("--on tuple", server.applied() or {}, tuples),
            ("tuples watch", server.built["tuples watch"], tuples),
            ("Python mirror", server.built["Python mirror"], tuples),
            ("held tuples", {key: value for key, value in tuples.items() if "held" in key}, held),
            ("Swift watch", server.built["Swift watch"], tuples),
            ("members --watch", server.built["members --watch"], living),
        ):
            keys = sorted(key for key in {*found, *expected} if found.get(key) != expected.get(key))
            if keys:
                yield f"{name}: " + ", ".join(f"{k} is {found.get(k)}, not {expected.get(k)}" for k in keys)

    def judge(self, with_state=True):
        """Waits until all readers have what was sent so far, and reports what they still lack then."""
        time.sleep(1.5)
        before, judged = now(), [server for server in self.servers if server.is_judged]
        readers = [reader for server in judged for reader in server.readers.values()]
        wrong: list[tuple[Server, str]] = []

        def is_settled() -> bool:
            # A long wait needs little traffic, and leaves the processors to other sequences.
            self.interval = INTERVAL if now() < before + 10 else 10 * INTERVAL
            wrong[:] = [(each, text) for each in judged * with_state for text in self.differences(each)]
            return not (wrong or any(reader.is_waiting(before) for reader in readers))

        self.is_writing = False
        time.sleep(0.5)
        holds(is_settled, self.timeout, step=0.5)
        self.is_writing, self.interval = True, INTERVAL
        for server, text in wrong:
            server.report(text)
        for reader in readers:
            reader.judge(before)
        for _ in range(len(self.servers) - len(judged)):
            self.oracle.count("all", "released-agent")
        self.oracle.judge_first_answers()
        if with_state and not wrong:
            self.oracle.stopped = set()
            self.oracle.known = {
                each.name: {"members": {each.name, f"{each.name}-swift"}, "held tuples": set(each.held())}
                for each in self.servers}
        self.oracle.end_causes()
