"""A sidecar under its heaviest load, with its metrics server and its probe in the manifest's memory limit."""

import contextlib
import socket
import urllib.request
from pathlib import Path
from typing import Any

from Bed import TIMEOUT, Bed, Host, run, until
from Bed.resp import Client
from memory import control_group
from pages import agent_container

LENGTH: int = 10_000


def scrape() -> str:
    with urllib.request.urlopen("http://127.0.0.1:7980/metrics", timeout=TIMEOUT) as response:
        return str(response.read().decode())


def occupy_metrics_port(bed: Bed) -> None:
    """Opens more connections than the server accepts, each with a long, unfinished request."""
    for number in range(200):
        client: socket.socket = bed.enter_context(socket.socket())
        client.settimeout(TIMEOUT)
        client.bind((f"127.0.1.{1 + number % 20}", 0))
        with contextlib.suppress(ConnectionError):
            client.connect(("127.0.0.1", 7980))
            client.sendall(b"GET /metrics HTTP/1.1\r\nPadding: " + b"x" * 15_000)


def kibibytes(process: int, field: str) -> int:
    lines: list[str] = Path(f"/proc/{process}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(field + ":"))


def test_a_sidecar_with_a_full_map_and_metrics_fits_its_memory_limit(packages: Any) -> str:
    container: Any = agent_container("sidecar.yaml")
    own: tuple[str, ...] = ("--bind=", "--name=", "--join=", "--keys=", "--control=", "--admit-group=")
    options: list[str] = [word for word in container["args"] if not word.startswith(own)]
    probe: list[str] = container["livenessProbe"]["exec"]["command"][1:]
    with control_group("sidecar.yaml") as group, Bed(packages.image / "rootfs/usr/bin/grapevine") as bed:
        bed.enter_context(Host(bed).entered())
        enter: list[str] = ["sh", "-c", f'echo $$ >{group}/cgroup.procs && exec "$@"', "sh"]
        run(bed.program, "keygen", keys := bed.folder / "keys")
        peer = bed.agent("peer", "--cluster=web", "--keys", keys, "--no-deliveries").start()
        agent = bed.agent("agent", "--keys", keys, *options, wrapper=enter).start(join=[peer])
        until(agent.is_ready)
        server: int = agent.await_event("page")["process"]
        count: int = 0
        while "version" in agent.ask(f"tuple-put key/{count} {LENGTH} no-wait", b"x" * LENGTH)[0]:
            count += 1
        assert count * LENGTH > 40 << 20, "the map has less room than it should"

        # 200 MB of messages fill the backlog of a stalled subscriber.
        agent.await_event("redis")
        stalled, publisher = Client("127.0.0.1:6379"), Client("127.0.0.1:6379")
        stalled("SUBSCRIBE", "flood")
        for turn in range(20):
            for _ in range(1_000):
                assert isinstance(publisher("PUBLISH", "flood", bytes(LENGTH)), int)
            run(*enter, bed.program, *probe, "--agent", agent.control)
            assert f"\ngrapevine_tuples {count}\n" in scrape()
            if turn == 2:
                occupy_metrics_port(bed)

        # A server that the kernel had killed would have a new process ID.
        peaks: list[int] = [kibibytes(process, "VmHWM") >> 10 for process in (agent.process.pid, server)]
        private: float = kibibytes(server, "RssAnon") / 1024
        assert agent.stop() == 0
        return f"{count} tuples; agent {peaks[0]} MiB; server {peaks[1]} MiB, {private:.1f} MiB private"
