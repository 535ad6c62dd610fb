"""A machine with an agent, a Swift program, and a reader at each of their interfaces."""

import contextlib
import json
import math
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import readiness
from Bed import beside, now, until
from Bed.resp import Client, Closed
from oracle import Cause, Reader, Run

if TYPE_CHECKING:
    from cluster import Cluster

# The command is faster than any traffic, and slower than an agent fetches after a cut.
ON_MESSAGE = (
    "message:deploy=read -r number _; sleep 0.02; while [ -e hold ]; do : >held; sleep 0.05; done; "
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
LISTENERS = "listen", "Python listen"


class Kind(NamedTuple):
    has_data: bool
    has_redis: bool


class Server:
    def __init__(self, cluster: "Cluster", name: str, kind: Kind, released: str | None) -> None:
        self.cluster, self.oracle, self.name, self.kind = cluster, cluster.oracle, name, kind
        self.is_judged, self.chance = not released, random.Random(f"{cluster.seed} events of {name}")
        if released:
            self.oracle.unjudged.add(name)
        self.site = cluster.network.add_site()
        self.host = self.site.add_host()
        self.agent = cluster.bed.agent(
            name, "--no-deliveries", "--topic", "news", "--on", ON_MESSAGE, "--on-missed", "run",
            "--on", ON_TUPLE, "--keep", "64MiB", program=released, host=self.host,
            # Unlike --insecure, the variable also suits an agent of 0.9.0.
            env={**os.environ, "GRAPEVINE_INSECURE": "1"})
        self.home, self.redis = self.agent.home, f"unix:{self.agent.home}/redis"
        self.agent.options += ["--data", "agent-data"] * kind.has_data
        self.agent.options += ["--redis", self.redis] * kind.has_redis
        self.readers = {
            door: Reader(self.oracle, name, door, topic) for door, topic in READERS.items()
            if door != "Redis" or kind.has_redis}
        self.processes, self.built, self.subscriber = {}, {}, None
        self.is_serving, self.position, self.run = False, "start", Run(name)
        self.sending, self.following, self.gone = threading.RLock(), threading.Lock(), threading.Event()
        self.log = open(f"{self.home}-readers.log", "a", buffering=1)
        self.ran = open(self.home / "ran", "w+")
        self.boot(uptime=int(now()))
        self.set_health(False)
        beside(self.follow_commands)

    def __str__(self) -> str:
        return self.name + " --data" * self.kind.has_data + " --redis" * self.kind.has_redis

    def note(self, text: str) -> None:
        """Writes a heading into the readers' log, with the `time` of the agent's log."""
        self.log.write(f"== {time.time() * 1000:.0f} {text}\n")

    def report(self, text: str) -> None:
        self.oracle.report(self.name, text)

    def set_health(self, is_healthy: bool) -> None:
        self.oracle.set_health(self.name, is_healthy)

    def permit(
        self, reason: str, exception: str, *names: str, loss: str | None = None, before: float = math.inf
    ) -> None:
        """Permits a sign at some readers until the next verdict.

        With the exception `loss`, the sign also stands for the missing messages from before a time."""
        self.oracle.causes.append(Cause(
            {reason: exception}, loss, lambda message: bool(loss) and message.sent < before,
            lambda reader: reader.server == self.name and reader.name in names))

    # The machine.

    def boot(self, uptime=2):
        self.end(["python"], signal.SIGKILL)
        (self.home / "boot").write_text(f"{uuid.uuid4()}\n")
        self.agent.wrapper = [
            "unshare", "--mount", sys.executable, "-S", Path(__file__).with_name("booted.py"), "boot",
            str(int(now()) - uptime)]

    def replace_disk(self):
        for name in "agent-data", "swift-data":
            shutil.rmtree(self.home / name, ignore_errors=True)

    def discard(self) -> None:
        """Ends the machine for good."""
        self.is_subscribing = False
        self.gone.set()
        (self.home / "hold").unlink(missing_ok=True)
        self.end(list(self.processes), signal.SIGKILL)

    def spawn(self, name, command, take):
        """Starts a program, and passes each whole line of its output to `take`."""
        process = self.cluster.bed.spawn(
            *self.agent.wrapper, *command, host=self.host, cwd=self.home, stdout=subprocess.PIPE,
            stderr=self.log, text=True)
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
            if reading:
                reading.join()
            assert code in (0, -number) or "--agent" in process.args, f"exit code {code} of {process.args}"

    def stop(self, number=signal.SIGTERM):
        self.is_serving = False
        self.oracle.will_stop(self.name)
        for reader in self.readers.values():
            reader.recorded_at = now() - 5
        self.permit("closed", "closed-at-stop", "Redis")
        self.permit("disconnected", "disconnected-at-stop", "Python listen")
        if not self.kind.has_data:
            self.permit("stopped", "commands-dropped-at-stop", "--on message")
        self.end(["agent", "swift"], number)
        self.run.ended = now()
        self.permit("restart", "restart-gap", *LISTENERS)
        self.stop_readers()
        self.run = Run(self.name)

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
        # An agent keeps only its first messages for a listener that connects later.
        self.permit("earlier", "earlier-gap-after-agent-start", *LISTENERS, loss="lost-in-earlier-gap")
        self.permit("undated", "undated-after-agent-start", *READERS)
        self.observers = [
            beside(readiness.observe, self.agent, self.oracle, state)
            for state in readiness.REQUESTS if self.is_judged]
        self.agent.start(*["--join-timeout", "forever"] * bool(contacts), join=[c.agent for c in contacts])
        self.processes["agent"] = self.agent.process, None
        if "python" not in self.processes:
            self.start_python()
        self.start_readers(contacts)

    def ask(self, line, value=b""):
        """Returns the lines of the agent's answer; none when it does not run."""
        with contextlib.suppress(OSError):
            return self.agent.ask(line, value)
        return []

    def put(self, key, value, words=""):
        lines = self.ask(f"tuple-put {key} {len(value)} {words}", value.encode())
        return any("end" in line for line in lines)

    def tuples(self):
        return self.agent.tuples("k-")

    def living(self):
        return {line["name"]: line["member"] for line in self.ask("members") if line.get("status") == "alive"}

    def await_readiness(self):
        until(self.agent.is_ready, f"{self.name} is ready")
        for name in ["--on message", "listen"] + ["Python listen"] * self.is_python_placed:
            self.readers[name].place()
        self.is_serving = True
        until(lambda: self.is_warm and all(reader.owed_from < math.inf for reader in self.readers.values()),
              f"the readers of {self.name} have begun")
        for observer in self.observers:
            observer.join()
        self.set_health(True)

    def follow_commands(self) -> None:
        while not self.gone.wait(0.2):
            self.read_commands()

    def read_commands(self):
        with self.following:
            reader, lines = self.readers["--on message"], self.ran.readlines()
            for event in self.agent.new_events():
                if event["event"] == "gap":
                    reader.lose("lost", str(event))
                elif event["event"] == "handler" and "missed" in event:
                    reader.lose(event["reason"], str(event))
            for words in map(str.split, lines):
                if words and words[0].isdigit():
                    reader.take(int(words[0]), *words[1:])
                else:
                    self.report("--on message: a command ran without its message as input")

    def applied(self):
        with contextlib.suppress(FileNotFoundError):
            return {file.name: file.read_text() for file in (self.home / "applied").iterdir()}

    # The readers.

    def start_readers(self, contacts):
        self.built |= {"tuples watch": {}, "Swift watch": {}, "members --watch": {}}
        self.is_warm, self.started_at = False, now()
        self.permit("subscribedLate", "subscribed-late-warning", "Swift late",
                    loss="lost-before-late-subscription", before=self.started_at)
        for name in self.readers:
            if name == "Redis" or "Swift" in name and not (self.home / "swift-data").exists():
                self.readers[name].forget()
        for name, words, take in (
            ("listen", ["listen", "--topic", "news", "--from", self.position], self.take_heard),
            ("tuples", ["tuples", "watch", "k-"], self.take_tuple),
            ("members", ["members", "--watch"], self.take_member),
        ):
            self.spawn(name, [self.agent.program, *words, "--json", "--agent", self.agent.control], take)
        self.spawn("swift", [
            self.cluster.reader, f"{self.name}-swift", f"{self.host.ip}:7947",
            "swift-data" * self.kind.has_data, *[contact.agent.address for contact in contacts or [self]],
        ], self.take_swift)
        if self.kind.has_redis:
            self.is_subscribing = True
            self.subscribing = beside(self.subscribe)

    def start_python(self):
        """Starts a program that outlasts the restarts of its agent, and ends with its machine."""
        self.built["Python mirror"], self.holding = {}, f"k-held-{self.name}"
        self.readers["Python listen"].forget(elder=self.readers["listen"])
        self.is_python_placed = False
        program = [sys.executable, Path(__file__).with_name("program.py"), self.agent.control, self.holding]
        hold = [self.agent.program, "tuples", "hold", "--agent", self.agent.control, "--wait-ready", "5m"]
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
            if not is_stale and self.cluster.has_anchor and "k-anchor" not in rest[0]:
                self.report("Python mirror: a partial map passed for the whole")
            self.built["Python mirror"] |= {"stale": "yes"} if is_stale else {}
        elif kind == "message":
            reader.take(*rest)
        elif kind == "loss":
            reader.lose(*rest)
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
                    reader.take(int(self.subscriber.read()[2][:20].split()[0]))
            reader.end()
            if self.is_subscribing:
                reader.lose("closed")
                time.sleep(0.1)

    def take_heard(self, line):
        heard, reader = json.loads(line), self.readers["listen"]
        if heard.get("event") == "delivery":
            mark = next((mark for mark in ("history", "repeated") if heard.get(mark)), "new")
            reader.take(number := int(heard["payload"][:20].split()[0]), mark)
            if mark == "new":
                self.run.hear(self.oracle.messages[number])
        elif heard.get("event") in ("gap", "missed"):
            reader.lose(heard.get("reason", "unread"), line)
        self.position = heard.get("position", self.position)

    def build(self, name, key, value):
        self.built[name] = {key: value for key, value in {**self.built[name], key: value}.items() if value}

    def take_tuple(self, line):
        news = json.loads(line)
        if "key" in news:
            self.build("tuples watch", news["key"], news.get("value"))
        elif news.get("ready", True) and self.cluster.has_anchor:
            if "k-anchor" not in self.built["tuples watch"]:
                self.report("tuples watch: a partial map passed for the whole")

    def take_member(self, line):
        if "status" in (member := json.loads(line)):
            self.build("members --watch", member["name"], member["status"] == "alive" and member["member"])
            self.oracle.take_status(self.name, member["name"], member["status"])

    def take_swift(self, line):
        door, kind, *rest = line.split()
        if door == "tuple":
            self.build("Swift watch", kind, "".join(rest))
        elif door == "log":
            self.log.write(line)
            if kind in ("gap", "subscribedLate"):
                self.readers["Swift late"].lose("lost" if kind == "gap" else kind, line)
        elif kind == "message":
            self.readers[f"Swift {door}"].take(int(rest[0]), rest[1])
        elif kind == "loss":
            self.readers[f"Swift {door}"].lose(rest[0], line)
        else:
            self.readers[f"Swift {door}"].place()
            if door == "late":
                # While it warms up, it is a room that has not opened.
                started_at = self.started_at
                self.readers["Swift late"].exempt(
                    lambda message: message.sent >= started_at, now(), "lost-during-warm-up")
                self.is_warm = True
