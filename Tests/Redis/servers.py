"""Agents and a real Redis on loopback, and a client that shows replies as they are on the wire."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path


class Closed(Exception):
    """The server has closed the connection."""


class Error(str):
    """An error reply."""

    @property
    def code(self):
        return self.split()[0]


def encode(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Client:
    """Strings are bytes, statuses are text, arrays are lists, and other aggregates (type, list)."""

    def __init__(self, address, timeout=60):
        if address.startswith("unix:"):
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(address[5:])
        else:
            host, port = address.rsplit(":", 1)
            self.socket = socket.create_connection((host, int(port)))
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(timeout)
        self.file = self.socket.makefile("rb")

    def close(self):
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()

    def send(self, *words):
        self.socket.sendall(encode(*words))

    def __call__(self, *words):
        self.send(*words)
        return self.read()

    def read(self):
        try:
            line = self.file.readline()
            kind, text = line[:1], line[1:-2].decode(errors="replace")
            if not line.endswith(b"\r\n"):
                raise Closed
            if kind in b"$=":
                value = None if text == "-1" else self.file.read(int(text) + 2)
                if value is not None and len(value) < int(text) + 2:
                    raise Closed
                return value and value[:-2]
        except ConnectionError as error:
            raise Closed from error
        if kind in b"*>%":
            items = [self.read() for _ in range(int(text) * (2 if kind == b"%" else 1))]
            return items if kind == b"*" else (kind, items)
        return {b"+": str, b"-": Error, b":": int, b"_": lambda _: (b"_", [])}[kind](text)

    def is_closed(self):
        """Reads to the end; a connection that stays open ends the check with a timeout."""
        with contextlib.suppress(Closed):
            while True:
                self.read()
        return True


def until(condition, seconds=120):
    end = time.monotonic() + seconds
    while not (result := condition()):
        assert time.monotonic() < end, "the condition never held"
        time.sleep(0.05)
    return result


class Agent:
    def __init__(self, cluster, name, options):
        self.cluster, self.options, self.bind, self.process = cluster, list(options), "127.0.0.1:0", None
        self.home = cluster.folder / name
        self.home.mkdir()
        self.control, self.log = str(self.home / "control"), self.home / "log"

    def start(self, contact=None):
        options = self.options + ([] if "--redis" in self.options else ["--redis", "127.0.0.1:0"])
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [self.cluster.program, "agent", "--json", "--bind", self.bind, "--control", self.control,
                 "--name", self.home.name, *options, *(["--join", contact.bind] if contact else [])],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.home,
                env={**os.environ, "GRAPEVINE_PLAYGROUND": "1"})
        self.address = until(lambda: self.event("redis"))["address"]
        self.bind = self.event("listening")["address"]
        return self

    def event(self, name):
        assert self.process.poll() is None, self.log.read_text()
        lines = self.log.read_text().split("\n")[:-1]
        return next((json.loads(line) for line in lines if f'"event":"{name}"' in line), None)

    def stop(self, number=signal.SIGKILL):
        self.process.send_signal(number)
        self.process.wait(120)

    def client(self, **options):
        return Client(self.address, **options)

    def subscriber(self, *channels):
        client = self.client()
        client.send("SUBSCRIBE", *channels)
        assert [client.read()[0] for _ in channels] == [b"subscribe"] * len(channels)
        return client

    def ask(self, line):
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(60)
            control.connect(self.control)
            control.sendall(line.encode() + b"\n")
            return next(answer for answer in map(json.loads, control.makefile()) if answer.get("end"))

    def run(self, *words):
        command = [self.cluster.program, words[0], "--agent", self.control, *words[1:]]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout

    def counters(self):
        return self.ask("counters")["redis"]

    def peak_memory(self):
        """Without the pages of its files, which a control group can reclaim."""
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        peak, files = (int(status.split(name)[1].split()[0]) << 10 for name in ("VmHWM:", "RssFile:"))
        return peak - files


class Cluster(contextlib.ExitStack):
    """Ends its processes when the `with` ends."""

    def __init__(self, program):
        super().__init__()
        self.program, self.agents = os.path.abspath(program), []
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="gv-")))

    def add(self, *options, count=1):
        for _ in range(count):
            agent = Agent(self, f"agent-{len(self.agents)}", options)
            self.callback(lambda agent=agent: agent.process and agent.stop())
            self.agents.append(agent.start(self.agents[0] if self.agents else None))
        until(lambda: all(one.ask("info")["counts"]["alive"] == len(self.agents) for one in self.agents))
        return self.agents[-count:]

    def cut(self, apart):
        """Cuts some agents off from the others; none heals the cut."""
        for agent in self.agents:
            others = [other.bind for other in self.agents if (other in apart) != (agent in apart)]
            agent.ask(" ".join(["deaf", *others]))

    def redis(self, *options):
        """Starts a Redis, and returns its address. Debian's redis-server is a link to this program."""
        path = self.folder / "redis.sock"
        server = subprocess.Popen(
            ["redis-server", "--port", "0", "--unixsocket", path, "--save", "", *options], cwd=self.folder,
            executable="/usr/bin/redis-check-rdb", stdout=subprocess.PIPE, text=True)
        self.callback(server.wait)
        self.callback(server.kill)
        assert any("ready to accept" in line.lower() for line in server.stdout)
        return f"unix:{path}"
