"""Sequences among agents of a release and of this version. They run on loopback, and need no root.

They use only what every release has: the agent's output as its reader, and the commands of its own program.
"""

import argparse
import math
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial

from Bed import Bed, Failure, holds, now, run, until
from oracle import Oracle, Reader, Run
from verdict import passes

# The seconds that anything may take.
LIMIT = 30
# The seconds until tombstones are released (Docs/faults.md).
RELEASE = 250


class Member:
    """An agent with a data directory, whose program may change between its runs."""

    def __init__(self, bed: Bed, oracle: Oracle, name: str, *options: str) -> None:
        self.oracle, self.name = oracle, name
        self.agent = bed.agent(name, "--data", bed.folder / name / "data", *options)
        # For the oracle, a direct message has its receiver as its topic.
        self.topics = {"delivery": "", "direct": name}
        # Its output is read only for a verdict, so it shows no delays.
        oracle.set_health(name, False)

    def start(self, program: str, contacts: Sequence["Member"] = ()) -> None:
        self.agent.program, self.run = program, Run(self.name)
        # Each run has new readers, since early releases neither resume nor mark history.
        self.readers = {kind: Reader(self.oracle, self.name, kind, to) for kind, to in self.topics.items()}
        for reader in self.readers.values():
            reader.born = -math.inf
            reader.exempt(lambda message: message.run.server == self.name)
        self.agent.start(join=[contact.agent for contact in contacts], waits=False)

    def has_ended(self) -> bool:
        return self.agent.process.poll() is not None

    def is_connected(self) -> bool:
        if self.has_ended():
            raise Failure(f"{self.name} did not join its cluster: {self.agent.output()[-300:]}")
        return '"state":"connected"' in self.agent.output()

    def await_connection(self, seconds: float = LIMIT) -> None:
        until(self.is_connected, f"{self.name} joins", seconds)
        self.agent.address = self.agent.await_event("listening")["address"]
        for reader in self.readers.values():
            reader.place()

    def attempt(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = [self.agent.program, *words, "--agent", self.agent.control]
        return subprocess.run(command, input="", capture_output=True, text=True, timeout=3 * LIMIT)

    def insist(self, *words: str, seconds: float = LIMIT) -> None:
        until(lambda: self.attempt(*words).returncode == 0, f"{' '.join(words)} at {self.name}", seconds, 0.1)

    def tuples(self) -> dict[str, str]:
        lines = self.attempt("tuples", "list").stdout.splitlines()
        # Offers are tuples too.
        return dict(line.split("\t") for line in lines if not line.startswith("owners/"))


class Rollout:
    """Replaces five agents one by one, while all send messages and write tuples.

    A message is due once at every member that runs when it is sent. A new agent takes over name, port and
    data directory, and finds the cluster by these alone. If the release has roles, all offer one."""

    def __init__(self, security: str, old: str, bed: Bed, oracle: Oracle) -> None:
        self.security, self.old, self.bed, self.oracle = security, old, bed, oracle
        self.has_roles = "--offer" in run(old, "agent", "--help", check=False)
        self.running: list[Member] = []
        self.payloads: dict[str, int] = {}
        self.tuples: dict[str, str] = {}
        self.writes = 0

    def play(self) -> None:
        run(self.old, "keygen", keys := str(self.bed.folder / "keys"))
        for number in range(1, 6):
            run(self.old, "keygen", "--identity", identity := str(self.bed.folder / f"identity-{number}"))
            options = ["--offer", "db"] * self.has_roles + ["--keys", keys] * (self.security != "plain")
            options += ["--identity", identity] * (self.security == "signed")
            member = Member(self.bed, self.oracle, f"member-{number}", *options)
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
        self.judge_messages(member, ended := now())
        member.agent.process.terminate()
        until(partial(self.send_unless, member.has_ended), "the old agent ends", LIMIT, step=0)
        self.judge_messages(member, ended)
        member.start(self.bed.program)
        until(partial(self.send_unless, member.is_connected), "the new agent joins", LIMIT, step=0)
        member.await_connection()
        for kept in "snapshot", "tuples":
            if not any(event["outcome"] == "loaded" for event in member.agent.events(kept)):
                self.oracle.report(member.name, f"the new agent did not read its {kept}")
        self.running.append(member)

    def judge_messages(self, member: Member, before: float) -> None:
        def has_all() -> bool:
            for event in member.agent.new_events():
                if reader := member.readers.get(event["event"]):
                    # Within a run, no mark excuses a repetition.
                    reader.take(self.payloads[event["payload"]])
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
        if self.has_roles:
            until(self.share_role, "the members agree on the owner of a key", LIMIT, 0.1)

    def share_role(self) -> bool:
        """Whether all members name the same five owners of a key, and only the first takes it for its own."""
        key = f"job-{self.writes}"
        owners = self.running[0].attempt("owner", "--count", "5", key)

        def agrees(member: Member) -> bool:
            # A new agent also needs the answers and confirmations of the old ones.
            least = ["--least", "5"] * (member.agent.program != self.old)
            code = 0 if owners.stdout.split("\n")[0] == member.name else 3
            return (member.attempt("owner", "--count", "5", key).stdout == owners.stdout
                    and member.attempt("owner", *least, key).returncode == code)

        return owners.returncode == 0 and all(map(agrees, self.running))


def replaced(security: str, old: str, bed: Bed, oracle: Oracle) -> None:
    Rollout(security, old, bed, oracle).play()


def killed(old: str, bed: Bed, oracle: Oracle) -> None:
    """Kills an agent just after a message, and starts the other program on its data directory.

    The message must come again with its mark, and none that came before. Then each program starts on a
    directory that the other one has closed in order. The release is 0.4.0 or later."""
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


def removed(is_remover_old: bool, old: str, bed: Bed, oracle: Oracle) -> None:
    """An old and a new member stop with a tuple. Two others remove it, forget those, wait until tombstones
    are released, and restart. Then the two return."""
    members = [Member(bed, oracle, name) for name in ("founder", "remover", "away-new", "away-old")]
    programs = [bed.program, old if is_remover_old else bed.program, bed.program, old]
    (founder, remover, *away), limit = members, 3 * LIMIT

    def all_have(*keys: str) -> bool:
        return all(member.tuples().keys() == set(keys) for member in members)

    for member, program in zip(members, programs):
        member.start(program, [founder] * (member is not founder))
        member.await_connection(limit)
    for key in "kept", "removed":
        founder.agent.run("tuples", "put", key, "value")
    until(lambda: all_have("kept", "removed"), "all have both tuples", limit, 0.2)
    for member in reversed(away):
        member.agent.stop()
    oracle.event = "the removal"
    remover.agent.run("tuples", "remove", "removed")
    for member in away:
        founder.insist("forget", member.name, seconds=limit)
    time.sleep(RELEASE)
    if not is_remover_old and founder.agent.request("info").get("removals", {}).get("count"):
        oracle.report(founder.name, "the tombstone was not released")
    oracle.event = "the return"
    for member in remover, founder:
        member.agent.stop()
    for member, program in zip(members, programs):
        member.start(program)
    until(lambda: all_have("kept"), "all drop the removed tuple", limit, 0.2)
    time.sleep(15)
    if not all_have("kept"):
        raise Failure("the removed tuple has come back")


GROUPS: dict[str, dict[str, Callable[[str, Bed, Oracle], None]]] = {
    "replaced": {f"{kind} cluster": partial(replaced, kind) for kind in ("plain", "sealed", "signed")},
    "killed": {"killed agents": killed},
    "removed": {"an old agent removes": partial(removed, True), "a new one removes": partial(removed, False)},
}


def play(old: str, new: str, group: str, name: str) -> bool:
    sequence = GROUPS[group][name]
    return passes(f"Upgrade: {name}", new, lambda bed, oracle, _: sequence(old, bed, oracle), Oracle())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=os.path.abspath, help="the agent of a release")
    parser.add_argument("new", type=os.path.abspath, help="the agent of this version")
    parser.add_argument("groups", nargs="+", choices=GROUPS, help="the sequences, which run at once")
    options = parser.parse_args()
    chosen = [(group, name) for group in options.groups for name in GROUPS[group]]
    with ProcessPoolExecutor(len(chosen), max_tasks_per_child=1) as pool:
        return int(not all(list(pool.map(partial(play, options.old, options.new), *zip(*chosen)))))


if __name__ == "__main__":
    sys.exit(main())
