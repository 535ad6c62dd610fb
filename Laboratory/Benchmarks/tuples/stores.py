"""Clusters of three agents and of three etcd members, with the same calls.

Clients write at one member, and watch and read at another.
"""

import contextlib
import importlib
import socket
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, BinaryIO, Protocol

from Bed import TIMEOUT, Agent, Bed, Failure, run, until

# Writes one value to some keys, and waits for the confirmation.
Writer = Callable[[list[bytes], bytes], None]


class Store(Protocol):
    processes: list[subprocess.Popen[Any]]

    def writer(self) -> Writer: ...
    def watch(self, key: bytes) -> Iterator[bytes]: ...
    def has(self, key: bytes, value: bytes) -> bool: ...


class Agents:
    def __init__(self, bed: Bed) -> None:
        self._bed: Bed = bed
        keys: Path = bed.folder / "keys"
        run(bed.program, "keygen", keys)
        for number in range(3):
            agent: Agent = bed.agent(f"agent{number}", "--data", "data", "--keys", keys, "--no-deliveries")
            until(agent.start(join=bed.agents[:number]).is_ready)
        bed.await_members()
        self.processes: list[subprocess.Popen[Any]] = [agent.process for agent in bed.agents]

    def writer(self) -> Writer:
        connection, lines = self._open(0, b"keep-open\n")

        def write(keys: list[bytes], value: bytes) -> None:
            # Only the last write waits for the disk, so a batch has one commit, as a transaction has.
            connection.sendall(b"".join(
                b"tuple-put %b %d%b\n%b" % (key, len(value), b" no-wait" * (key != keys[-1]), value)
                for key in keys))
            for _ in keys:
                if b'"version"' not in (line := lines.readline()):
                    raise Failure(f"a write has failed: {line!r}")

        return write

    def watch(self, key: bytes) -> Iterator[bytes]:
        return self._open(2, b"tuple-watch key %b\n" % key)[1]

    def has(self, key: bytes, value: bytes) -> bool:
        return self._bed.agents[2].ask(f"tuple-get {key.decode()}")[0].get("value") == value.decode()

    def _open(self, member: int, request: bytes) -> tuple[socket.socket, BinaryIO]:
        connection: socket.socket = self._bed.enter_context(socket.socket(socket.AF_UNIX))
        connection.settimeout(TIMEOUT)
        connection.connect(self._bed.agents[member].control)
        connection.sendall(request)
        lines: BinaryIO = connection.makefile("rb")
        if not any(b'"end"' in line for line in lines):
            raise Failure(f"the agent has refused {request!r}")
        return connection, lines


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(tag: int, value: bytes) -> bytes:
    """Encodes a field of Protocol Buffers that has a length."""
    return varint(tag << 3 | 2) + varint(len(value)) + value


def free_addresses(count: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        addresses: list[str] = [
            "%s:%d" % stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()
            for _ in range(count)]
    return addresses


class Etcd:
    """Uses gRPC, with the field numbers of etcd's api/etcdserverpb/rpc.proto. It writes at the leader."""

    def __init__(self, bed: Bed, program: Path) -> None:
        addresses: list[str] = free_addresses(6)
        clients, peers = addresses[:3], [f"http://{address}" for address in addresses[3:]]
        cluster: str = ",".join(f"etcd{number}={peer}" for number, peer in enumerate(peers))
        logs: list[Path] = [bed.folder / f"etcd{number}.log" for number in range(3)]
        self.processes: list[subprocess.Popen[Any]] = [
            bed.spawn(
                program, "--name", log.stem, "--initial-cluster", cluster,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--listen-client-urls", f"http://{client}", "--advertise-client-urls", f"http://{client}",
                stderr=bed.enter_context(log.open("wb")))
            for client, peer, log in zip(clients, peers, logs)]
        leader: int = logs.index(
            until(lambda: [log for log in logs if "became leader" in log.read_text()], "an election")[0])
        grpc: Any = importlib.import_module("grpc")
        self._leader, self._follower = (
            bed.enter_context(grpc.insecure_channel(clients[member], [("grpc.enable_http_proxy", 0)]))
            for member in (leader, leader - 1))
        for channel in self._leader, self._follower:
            grpc.channel_ready_future(channel).result(TIMEOUT)

    def writer(self) -> Writer:
        put, transact = (self._leader.unary_unary(f"/etcdserverpb.KV/{name}") for name in ("Put", "Txn"))

        def write(keys: list[bytes], value: bytes) -> None:
            requests: list[bytes] = [field(1, key) + field(2, value) for key in keys]
            if len(requests) == 1:
                put(requests[0], TIMEOUT)
            else:
                transact(b"".join(field(2, field(2, request)) for request in requests), TIMEOUT)

        return write

    def watch(self, key: bytes) -> Iterator[bytes]:
        call: Any = self._follower.stream_stream("/etcdserverpb.Watch/Watch")
        changes: Iterator[bytes] = call(iter([field(1, field(1, key))]), TIMEOUT)
        next(changes)  # The first response confirms the watch.
        return changes

    def has(self, key: bytes, value: bytes) -> bool:
        return value in self._follower.unary_unary("/etcdserverpb.KV/Range")(field(1, key), TIMEOUT)
