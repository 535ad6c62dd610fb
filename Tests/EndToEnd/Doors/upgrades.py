"""Sequences among agents of the previous release and of this version.

As root, each member of a rolling upgrade has a network namespace and a network address. Otherwise all run on
loopback, where an agent needs neither a key nor `--insecure`.
"""

import argparse
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from Bed import Bed, Failure, Host, Switch, holds, now, run, until
from oracle import Oracle, Reader, Run
from verdict import passes

# The seconds that anything may take.
LIMIT = 30
SECURITIES = "keyless", "sealed", "signed"


def has_namespaces() -> bool:
    probe = subprocess.run("unshare --net ip link add type veth", shell=True, capture_output=True)
    return probe.returncode == 0


class Member:
    """An agent with a data directory, whose program may change between its runs. Its output is its reader."""

    def __init__(self, bed: Bed, oracle: Oracle, name: str, *options: str, host: Host | None = None) -> None:
        self.oracle, self.name = oracle, name
        self.agent = bed.agent(name, "--data", bed.folder / name / "data", *options, host=host)
        # For the oracle, a direct message has its receiver as its topic. The readers last through restarts.
        topics = {"delivery": "", "direct": name}
        self.readers = {kind: Reader(oracle, name, kind, topic) for kind, topic in topics.items()}
        for reader in self.readers.values():
            reader.exempt(lambda message: message.run.server == name)
        # Its output is read only for a verdict, so it shows no delays.
        oracle.set_health(name, False)

    def start(self, program: str, contacts: Sequence["Member"] = ()) -> None:
        self.agent.program, self.run = program, Run(self.name)
        self.agent.start(join=[contact.agent for contact in contacts], waits=False)

    def has_ended(self) -> bool:
        return self.agent.process.poll() is not None

    def is_connected(self) -> bool:
        if self.has_ended():
            raise Failure(f"{self.name} did not join its cluster: {self.agent.output()[-300:]}")
        return '"state":"connected"' in self.agent.output()

    def await_connection(self) -> None:
        until(self.is_connected, f"{self.name} joins", LIMIT)
        self.agent.address = self.agent.await_event("listening")["address"]
        for reader in self.readers.values():
            reader.place()

    def attempt(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = [self.agent.program, *words, "--agent", self.agent.control]
        return subprocess.run(command, input="", capture_output=True, text=True, timeout=3 * LIMIT)

    def insist(self, *words: str) -> None:
        until(lambda: self.attempt(*words).returncode == 0, f"{' '.join(words)} at {self.name}", LIMIT, 0.1)

    def tuples(self) -> dict[str, str]:
        lines = self.attempt("tuples", "list").stdout.splitlines()
        # Offers are tuples too.
        return dict(line.split("\t") for line in lines if not line.startswith("owners/"))


class Rollout:
    """Replaces five agents one by one, while all send messages and write tuples.

    A broadcast is due exactly once at every member, even if it is sent while that member restarts. A new
    agent takes over name, port and data directory, and finds the cluster by these alone. All members offer
    a role."""

    def __init__(self, security: str, old: str, bed: Bed, oracle: Oracle) -> None:
        self.security, self.old, self.bed, self.oracle = security, old, bed, oracle
        self.switch = Switch(bed) if has_namespaces() else None
        self.running: list[Member] = []
        self.payloads: dict[str, int] = {}
        self.tuples: dict[str, str] = {}
        self.writes = 0

    def play(self) -> None:
        run(self.old, "keygen", keys := str(self.bed.folder / "keys"))
        for number in range(1, 6):
            run(self.old, "keygen", "--identity", identity := str(self.bed.folder / f"identity-{number}"))
            options = ["--offer", "db"] + ["--keys", keys] * (self.security != "keyless")
            options += ["--identity", identity] * (self.security == "signed")
            host = self.switch.add_host(f"10.77.0.{number}") if self.switch else None
            member = Member(self.bed, self.oracle, f"member-{number}", *options, host=host)
            member.start(self.old, self.running[:1])
            member.await_connection()
            self.running.append(member)
        for _ in range(5):
            self.round()
        self.judge()
        for member in list(self.running):
            self.oracle.event = f"replacement of {member.name}"
            self.replace(member)
            self.round()
            self.judge()
        for member in self.running:
            member.agent.process.terminate()
        until(lambda: all(member.has_ended() for member in self.running), "the new agents end", LIMIT)

    def send(self, member: Member, order: str = "", to: str = "", length: int = 0) -> None:
        message = self.oracle.send(member.run, to, order or "none")
        self.payloads[text := f"message {message.number} 0".ljust(length, "0")] = message.number
        member.agent.run("send", *["--order", order] * bool(order), *["--to", to] * bool(to), input=text)
        self.oracle.did_send(message)

    def round(self) -> None:
        """Each member sends to all and to one, and writes. The last sends a large message, and removes."""
        for index, member in enumerate(self.running):
            self.send(member, order="causal" if index else "none")
            self.send(member, to=self.running[index - 1].name)
            self.writes += 1
            member.agent.run("tuples", "put", f"tuple-{self.writes}", str(self.writes))
            self.tuples[f"tuple-{self.writes}"] = str(self.writes)
        self.send(self.running[-1], length=100_000)
        if self.tuples.pop(key := f"tuple-{self.writes - 20}", None):
            self.running[-1].insist("tuples", "remove", key)

    def send_unless(self, condition: Callable[[], bool]) -> bool:
        if not (is_met := condition()):
            self.round()
        return is_met

    def replace(self, member: Member) -> None:
        self.running.remove(member)
        member.agent.process.terminate()
        until(partial(self.send_unless, member.has_ended), "the old agent ends", LIMIT, step=0)
        self.round()
        if self.security == "keyless" and self.switch:
            self.follow_changelog(member)
        member.start(self.bed.program)
        until(partial(self.send_unless, member.is_connected), "the new agent joins", LIMIT, step=0)
        member.await_connection()
        for kept in "snapshot", "tuples":
            if not any(event["outcome"] == "loaded" for event in member.agent.events(kept)):
                self.oracle.report(member.name, f"the new agent did not read its {kept}")
        self.running.append(member)

    def follow_changelog(self, member: Member) -> None:
        """The new agent refuses a network address without a key, and names the option that allows it."""
        member.start(self.bed.program)
        if member.agent.process.wait(LIMIT) != 64 or "--insecure" not in member.agent.output():
            self.oracle.report(member.name, f"the refusal names no remedy: {member.agent.output()}")
        member.agent.options.append("--insecure")

    def judge_messages(self, member: Member, before: float) -> None:
        def has_all() -> bool:
            for event in member.agent.new_events():
                if reader := member.readers.get(event["event"]):
                    # Without a crash, no mark excuses a repetition.
                    reader.take(self.payloads[event["payload"]])
                elif event["event"] in ("gap", "orderGap"):
                    member.readers["delivery"].lose(event["event"], str(event))
            return not any(reader.is_waiting(before) for reader in member.readers.values())

        holds(has_all, LIMIT)
        for reader in member.readers.values():
            reader.judge(before)

    def judge(self) -> None:
        for member in self.running:
            self.judge_messages(member, now())
            living = partial(member.attempt, "members", "--status", "alive", "--json")
            until(lambda: living().stdout.count('"name":"member-') == 5, f"{member.name} lists all", LIMIT)
            until(lambda: member.tuples() == self.tuples, f"{member.name} has the tuples", LIMIT)
        until(self.share_role, "the members agree on the owner of a key", LIMIT, 0.1)

    def share_role(self) -> bool:
        """Whether all members name the same five owners of a key, and only the first takes it for its own."""
        key = f"job-{self.writes}"
        owners = self.running[0].attempt("owner", "--count", "5", key)

        def agrees(member: Member) -> bool:
            code = 0 if owners.stdout.split("\n")[0] == member.name else 3
            return (member.attempt("owner", "--count", "5", key).stdout == owners.stdout
                    and member.attempt("owner", "--least", "5", key).returncode == code)

        return owners.returncode == 0 and all(map(agrees, self.running))


def replaced(security: str, old: str, bed: Bed, oracle: Oracle) -> None:
    Rollout(security, old, bed, oracle).play()


def killed(old: str, bed: Bed, oracle: Oracle) -> None:
    """Kills an agent just after a message, and starts the other program on its data directory.

    The message must come again with its mark, and none that came before. Then each program starts on a
    directory that the other one has closed in order."""
    sender, reader = Member(bed, oracle, "sender"), Member(bed, oracle, "reader")
    record, lines = reader.agent.home / "data/messages", (f"line {number}" for number in range(1, 100))

    def start(program: str) -> None:
        reader.agent.address = "127.0.0.1:0"
        reader.start(program, [sender])
        reader.await_connection()

    def delivered() -> list[tuple[str, bool]]:
        return [(event["payload"], event.get("repeated", False)) for event in reader.agent.events("delivery")]

    def send() -> str:
        sender.agent.run("send", line := next(lines))
        until(lambda: line in dict(delivered()), f"{line} arrives", LIMIT)
        return line

    def expect(*expected: str) -> None:
        oracle.deliveries += len(found := delivered())
        if [line for line, _ in found] != list(expected):
            oracle.report(reader.name, f"expected {expected}, but got {found}")

    sender.start(bed.program)
    sender.await_connection()
    start(old)
    send()
    for program in bed.program, old:
        oracle.event = f"{program} after a kill"
        # Longer than an agent takes to record the messages before.
        time.sleep(3)
        before, last = record.read_bytes(), send()
        reader.agent.stop(signal.SIGKILL)
        record.write_bytes(before)
        start(program)
        until(lambda: (last, True) in delivered(), f"{last} comes again with its mark", LIMIT)
        expect(last, send())
    for program in bed.program, old:
        oracle.event = f"{program} after an orderly stop"
        reader.agent.stop()
        start(program)
        expect(send())


def play(old: str, new: str, name: str, sequence: Callable[[str, Bed, Oracle], None]) -> bool:
    return passes(f"Upgrade: {name}", new, lambda bed, oracle, _: sequence(old, bed, oracle), Oracle())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=os.path.abspath, help="the agent of the previous release")
    parser.add_argument("new", type=os.path.abspath, help="the agent of this version")
    options = parser.parse_args()
    if not has_namespaces():
        print("Upgrade: SKIPPED network addresses and --insecure, since they need root and namespaces.")
    with ProcessPoolExecutor(3, max_tasks_per_child=1) as pool:
        start = partial(pool.submit, play, options.old, options.new)
        rollouts = [start(f"{kind} cluster", partial(replaced, kind)) for kind in SECURITIES]
        verdicts = [rollout.result() for rollout in rollouts]
        # This sequence depends on time, so it runs alone.
        verdicts.append(start("killed agents", killed).result())
    return int(not all(verdicts))


if __name__ == "__main__":
    sys.exit(main())
