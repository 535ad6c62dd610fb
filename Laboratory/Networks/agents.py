"""`grapevine agent` on hosts of the network, driven through its standard input and control socket."""

import json
import socket
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from network import Host
from system import Failure, background, wait_until

PORT = 7946
LINE_BYTES = 1000
# The default payload of a fragment: see Docs/wire.md.
FRAGMENT_BYTES = 1136

Record = dict[str, Any]


def request(path: str, line: str, body: bytes = b"") -> Record:
    """Sends a request to the control socket, and returns the last line of the answer."""
    with socket.socket(socket.AF_UNIX) as control:
        control.settimeout(30)
        control.connect(path)
        control.sendall(line.encode() + b"\n" + body)
        lines = control.makefile("rb").readlines()
    answer: Record = json.loads(lines[-1]) if lines else {"error": "no answer"}
    if "error" in answer:
        raise Failure(f"the request `{line}` failed: {answer['error']}")
    return answer


class Agent:
    """A running agent. It prints to a file, so no reader slows it."""

    def __init__(self, program: Path, folder: Path, host: Host, options: Sequence[str]) -> None:
        self.address = f"{host.ip}:{PORT}"
        self._control = str(folder / f"{host.name}.sock")
        self._output = folder / f"{host.name}.json"
        command = [str(program), "agent", "--json", "--name", host.name, "--bind", self.address,
                   "--control", self._control, *options]
        with host.entered(), self._output.open("wb") as output:
            self._process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.STDOUT)
        wait_until(lambda: bool(self.events("listening")) or self._process.poll() is not None, 20, step=0.01)
        if not self.events("listening"):
            printed = self._output.read_text(errors="replace")[:200].strip()
            raise Failure(f"`{program} agent` did not start: {printed or 'it printed nothing'}")

    def request(self, line: str, body: bytes = b"") -> Record:
        if self._process.poll() is not None:
            raise Failure(f"an agent exited with {self._process.returncode}")
        return request(self._control, line, body)

    def events(self, kind: str) -> list[Record]:
        prefix = f'{{"event":"{kind}"'.encode()
        with self._output.open("rb") as output:
            return [json.loads(line) for line in output if line.startswith(prefix) and line.endswith(b"\n")]

    def leave(self) -> None:
        self.request("leave")
        self._process.wait()

    def send_lines(self, count: int, size: int = LINE_BYTES) -> None:
        """Writes lines to the standard input, and blocks while the agent accepts none."""
        assert self._process.stdin
        line, batch = b"x" * size + b"\n", 32
        for sent in range(0, count, batch):
            self._process.stdin.write(line * min(batch, count - sent))
            self._process.stdin.flush()

    def flood(self, amount: int) -> None:
        """Sends `amount` bytes as lines, in the background."""
        background(lambda: self.send_lines(amount // LINE_BYTES))

    def broadcast(self, size: int) -> None:
        self.request(f"broadcast {size}", b"x" * size)

    def put_tuple(self, key: str, value: bytes) -> None:
        self.request(f"tuple-put {key} {len(value)} no-wait", value)

    def tuple_count(self) -> int:
        return int(self.request("tuple-count")["count"])

    def alive_count(self) -> int:
        return int(self.request("info")["counts"]["alive"])

    def is_ready(self) -> bool:
        return bool(self.request("health")["ready"])

    def line_bytes_received(self) -> int:
        return int(self.request("counters")["deliveries"]) * LINE_BYTES

    def large_bytes_received(self, size: int) -> int:
        """Returns `size` once a large message is complete, and until then an estimate from its fragments."""
        counters = self.request("counters")
        if counters["transfersReceived"]:
            return size
        fragments: int = (counters["fragmentsReceived"] + counters["fragmentsRecovered"]
                          - counters["fragmentsDuplicate"] - counters["fragmentsUnwanted"])
        return min(size - 1, fragments * FRAGMENT_BYTES)

    def link_timeouts(self) -> int:
        return sum(event["reason"] == "timedOut" for event in self.events("neighbourDown"))


@dataclass(frozen=True)
class Launcher:
    """Starts agents of `program`, with their files in `folder`."""
    program: Path
    folder: Path

    def start(self, host: Host, *options: str) -> Agent:
        return Agent(self.program, self.folder, host, options)

    def start_cluster(self, hosts: Sequence[Host]) -> list[Agent]:
        """Starts an agent on each host. The first one is the contact of the others."""
        founder = self.start(hosts[0])
        return [founder, *(self.start(host, "--join", founder.address) for host in hosts[1:])]


def wait_for_members(cluster: Sequence[Agent]) -> None:
    if not wait_until(lambda: all(agent.alive_count() == len(cluster) for agent in cluster), 30, step=0.1):
        raise Failure("the agents did not find each other in 30 s")
