"""A machine with an agent, a Swift program, and a reader at each of their interfaces."""

import contextlib
import json
import math
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path
from time import monotonic as now

from oracle import Reader
from servers import Client, Closed, until

ON_MESSAGE = (
    "message:deploy=read -r number _; while [ -e hold ]; do : >held; sleep 0.05; done; "
    "echo $number ${GRAPEVINE_REPEATED:+repeated} >>ran"
)
ON_TUPLE = (
    'tuple:k-=if [ "$GRAPEVINE_CHANGE" = published ]; then cat >"applied/$GRAPEVINE_KEY"; '
    'else rm -f "applied/$GRAPEVINE_KEY"; fi'
)
READERS = {
    "Redis": "news", "listen": "news", "--on message": "deploy",
    "Swift plain": "", "Swift news": "news", "Swift late": "late", "Python listen": "news",
}


def beside(work, *arguments):
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


class Server:
    def __init__(self, bed, number, agent, has_data):
        self.bed, self.agent, self.has_data = bed, agent, has_data
        self.name, self.is_judged = f"server{number}", agent == bed.agent
        self.space, self.port = bed.network.connect(number), f"port{len(bed.network.spaces)}"
        self.address, self.home = bed.network.addresses(number)[0], bed.network.directory / self.name
        self.control, self.redis = str(self.home / "control"), f"unix:{self.home}/redis"
        self.readers = {name: Reader(bed.oracle, self, name, topic) for name, topic in READERS.items()}
        self.processes, self.built, self.subscriber = {}, {}, None
        self.is_serving, self.ended_at, self.position = False, 0, "start"
        # The time up to which its last runs have surely recorded what their readers handled.
        self.recorded_at = 0
        self.home.mkdir()
        self.log = open(f"{self.home}.log", "a", buffering=1)
        self.ran = open(self.home / "ran", "w+")
        self.boot(uptime=int(now()))

    # The machine.

    def boot(self, uptime=2):
        self.end(["python"], signal.SIGKILL)
        (self.home / "boot").write_text(f"{uuid.uuid4()}\n")
        self.booted_at = int(now()) - uptime

    def replace_disk(self):
        for name in "agent-data", "swift-data":
            shutil.rmtree(self.home / name, ignore_errors=True)

    def set_link(self, is_up):
        self.bed.network.spaces[0].run(f"ip link set {self.port} {'master switch' if is_up else 'nomaster'}")

    def spawn(self, name, command, take):
        """Starts a program, and passes each whole line of its output to `take`."""
        enter = ["nsenter", f"--target={self.space.pid}", "--net", "unshare", "--mount", sys.executable, "-S"]
        process = subprocess.Popen(
            [*enter, Path(__file__).with_name("booted.py"), "boot", str(self.booted_at), *command],
            cwd=self.home, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=self.log, text=True)
        reading = beside(lambda: [take(line) for line in process.stdout if line.endswith("\n")])
        self.processes[name] = process, reading

    def send_signal(self, number):
        for process, _ in self.processes.values():
            process.send_signal(number)

    def end(self, names, number):
        """Signals programs together with their commands, as a service manager may, and waits for them."""
        ending = [self.processes.pop(name) for name in names if name in self.processes]
        for process, _ in ending:
            commands = subprocess.run(["pgrep", "-P", str(process.pid)], capture_output=True).stdout.split()
            process.send_signal(number)
            for command in commands:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(int(command), number)
        for process, reading in ending:
            code = process.wait(120)
            reading.join()
            assert code in (0, -number) or "--agent" in process.args, f"exit code {code} of {process.args}"

    def stop(self, number=signal.SIGTERM):
        self.is_serving, self.recorded_at = False, now() - 5
        self.end(["agent", "swift"], number)
        self.stop_readers()
        self.ended_at = now()
        if number == signal.SIGKILL:
            self.bed.oracle.did_kill(self)

    # The agent.

    def start(self, contacts):
        """Starts the programs, and returns when the agent answers. It may still be joining."""
        self.read_commands()
        if not (self.home / "agent-data").exists():
            # As Docs/agent.md says, a machine without memory clears what its commands have applied.
            shutil.rmtree(self.home / "applied", ignore_errors=True)
            (self.home / "applied").mkdir()
            for name in "--on message", "listen", "Python listen":
                self.readers[name].forget()
        options = [word for contact in contacts for word in ("--join", f"{contact.address}:7946")]
        options += ["--join-timeout", "forever"] * bool(contacts)
        self.spawn("agent", [
            self.agent, "agent", "--json", "--no-deliveries", "--name", self.name, "--control", self.control,
            "--bind", f"{self.address}:7946", "--redis", self.redis, "--topic", "news", "--on", ON_MESSAGE,
            "--on-missed", "run", "--on", ON_TUPLE, *["--data", "agent-data"] * self.has_data, *options,
        ], self.take_event)
        until(lambda: self.ask("health"))
        if "python" not in self.processes:
            self.start_python()
        self.start_readers(contacts)

    def ask(self, line, value=b""):
        """Returns the lines of the agent's answer; none when it does not run."""
        with socket.socket(socket.AF_UNIX) as control, contextlib.suppress(OSError, ValueError):
            control.settimeout(120)
            control.connect(self.control)
            control.sendall(line.encode() + b"\n" + value)
            return [json.loads(line) for line in control.makefile()]
        return []

    def put(self, key, value, words=""):
        lines = self.ask(f"tuple-put {key} {len(value)} {words}", value.encode())
        return any("end" in line for line in lines)

    def tuples(self):
        return {line["key"]: line["value"] for line in self.ask("tuple-list k-") if "key" in line}

    def living(self):
        return {line["name"]: line["member"] for line in self.ask("members") if line.get("status") == "alive"}

    def await_readiness(self):
        until(lambda: self.ask("health")[-1]["ready"])
        for name in ["--on message", "listen"] + ["Python listen"] * self.is_python_placed:
            self.readers[name].place()
        self.is_serving = True
        until(lambda: self.is_warm and all(reader.owed_from < math.inf for reader in self.readers.values()))

    def take_event(self, line):
        event = json.loads(line)
        if event["event"] == "gap" or event["event"] == "handler" and "missed" in event:
            self.readers["--on message"].lose(line)
        if event["event"] not in ("handler", "counters", "transfer") or "fault" in event:
            self.log.write(line)

    def read_commands(self):
        for line in self.ran.readlines():
            # A command that outlives a killed agent may find its input empty.
            if line[0].isdigit():
                self.readers["--on message"].take(*line.split())

    def applied(self):
        with contextlib.suppress(FileNotFoundError):
            return {file.name: file.read_text() for file in (self.home / "applied").iterdir()}

    # The readers.

    def start_readers(self, contacts):
        self.built |= {"tuples watch": {}, "Swift watch": {}, "members --watch": {}}
        self.is_warm, self.started_at = False, now()
        for name in READERS:
            if name == "Redis" or "Swift" in name and not (self.home / "swift-data").exists():
                self.readers[name].forget()
        for name, words, take in (
            ("listen", ["listen", "--topic", "news", "--from", self.position], self.take_heard),
            ("tuples", ["tuples", "watch", "k-"], self.take_tuple),
            ("members", ["members", "--watch"], self.take_member),
        ):
            self.spawn(name, [self.agent, *words, "--json", "--agent", self.control], take)
        self.spawn("swift", [
            self.bed.reader, f"{self.name}-swift", f"{self.address}:7947", "swift-data" * self.has_data,
            *[f"{contact.address}:7946" for contact in contacts or [self]],
        ], self.take_swift)
        self.is_subscribing = True
        self.subscribing = beside(self.subscribe)

    def start_python(self):
        """Starts a program that outlasts the restarts of its agent, and ends with its machine."""
        self.built["Python mirror"], self.holding = {}, f"k-held-{self.name}"
        self.readers["Python listen"].forget()
        self.is_python_placed = False
        program = [sys.executable, Path(__file__).with_name("program.py"), self.control, self.holding]
        hold = [self.agent, "tuples", "hold", "--agent", self.control, "--wait-ready", "5m"]
        if self.is_judged:
            program = [*hold, self.holding + "-command", "up", "--", *program]
        self.spawn("python", program + ["released"] * (not self.is_judged), self.take_python)

    def held(self):
        """Returns the tuples that its programs hold."""
        return {self.holding: "up", self.holding + "-command": "up"} if self.is_judged else {}

    def take_python(self, line):
        kind, *rest = json.loads(line)
        reader = self.readers["Python listen"]
        if kind == "mirror":
            self.built["Python mirror"], is_stale = rest
            if not is_stale and self.bed.has_anchor and "k-anchor" not in rest[0]:
                self.bed.oracle.report(self, "Python mirror: a partial map passed for the whole")
            self.built["Python mirror"] |= {"stale": "yes"} if is_stale else {}
        elif kind == "message":
            reader.take(*rest)
        elif kind == "loss":
            reader.lose(line, self.ended_at if rest == ["restart"] else None)
        else:
            self.is_python_placed = True
            reader.place()

    def stop_readers(self):
        self.is_subscribing = False
        self.end(["listen", "tuples", "members", "swift"], signal.SIGTERM)
        if self.subscriber:
            self.subscriber.close()
            self.subscribing.join(120)

    def subscribe(self):
        reader = self.readers["Redis"]
        while self.is_subscribing:
            with contextlib.suppress(OSError, Closed):
                self.subscriber = Client(self.redis, timeout=None)
                self.subscriber("SUBSCRIBE", "news")
                reader.forget()
                reader.place()
                while self.is_subscribing:
                    reader.take(self.subscriber.read()[2].split(b" ")[0])
            reader.end()
            if self.is_subscribing:
                reader.lose("closed")
                time.sleep(0.1)

    def take_heard(self, line):
        heard, reader = json.loads(line), self.readers["listen"]
        if heard.get("event") == "delivery":
            mark = next((mark for mark in ("history", "repeated") if heard.get(mark)), "new")
            reader.take(heard["payload"].split(" ")[0], mark)
        elif heard.get("event") in ("gap", "missed"):
            reader.lose(line, self.ended_at if heard.get("reason") == "restart" else None)
        self.position = heard.get("position", self.position)

    def build(self, name, key, value):
        self.built[name] = {key: value for key, value in {**self.built[name], key: value}.items() if value}

    def take_tuple(self, line):
        news = json.loads(line)
        if "key" in news:
            self.build("tuples watch", news["key"], news.get("value"))
        elif news.get("ready", True) and self.bed.has_anchor and "k-anchor" not in self.built["tuples watch"]:
            self.bed.oracle.report(self, "tuples watch: a partial map passed for the whole")

    def take_member(self, line):
        if "status" in (member := json.loads(line)):
            self.build("members --watch", member["name"], member["status"] == "alive" and member["member"])

    def take_swift(self, line):
        door, kind, *rest = line.split()
        if door == "tuple":
            self.build("Swift watch", kind, "".join(rest))
        elif door == "log":
            self.log.write(line)
            if kind in ("gap", "subscribedLate"):
                self.readers["Swift late"].lose(line)
        elif kind == "message":
            self.readers[f"Swift {door}"].take(*rest)
        elif kind == "loss":
            self.readers[f"Swift {door}"].lose(line)
        else:
            self.readers[f"Swift {door}"].place()
            if door == "late":
                # While it warms up, it is a room that has not opened.
                self.readers["Swift late"].excused.append((self.started_at, now()))
                self.is_warm = True
