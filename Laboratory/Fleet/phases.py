"""What happens to the fleet. Each step ends when all running agents list exactly those that they reach."""

import math
import random
import signal
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from Bed import Failure, holds, now, until
from fleet import Fleet, Member
from ledger import Ledger
from simulated import Scenario

BATCHES = 10
# Seconds for which a batch is stopped, so that it has messages to catch up on.
DOWNTIME = 1
# Seconds for which a completed step is watched for late verdicts and gaps: more than a verdict takes.
AFTERMATH = 8


class Step:
    """One row of the table."""
    title: str

    def __init__(self, fleet: Fleet, timeout: float) -> None:
        self.fleet = fleet
        self.timeout = timeout
        self.ledger = Ledger(fleet.members)
        self.survivors = fleet.members

    def perform(self) -> None:
        raise NotImplementedError

    def scenario(self) -> Scenario | None:
        """Returns the same for the simulator, if its language can express it."""
        return None

    def wait_for_agreement(self, *groups: Sequence[Member]) -> None:
        """Waits until each agent lists as many living members as its group has, and no suspect."""
        sizes = {member: len(group) for group in groups for member in group}
        self.wait_for_each(list(sizes), lambda member: member.lists(sizes[member]), "list the right members")

    def wait_for_each(self, members: Sequence[Member], is_done: Callable[[Member], bool], what: str) -> None:
        """Polls one agent at a time, since polling all would take their processors."""
        def poll() -> bool:
            self.meanwhile()
            return is_done(member)

        deadline = now() + self.timeout
        for member in members:
            if not holds(poll, deadline - now()):
                raise Failure(f"{member.name} did not {what} in {self.timeout:g} s")

    def meanwhile(self) -> None:
        """Runs repeatedly during waits."""


class Start(Step):
    title = "all start"
    _launch_seconds = 0.0

    def perform(self) -> None:
        begin = now()
        for member in self.fleet.members:
            member.start(waits=False)
        self._launch_seconds = now() - begin
        self.wait_for_each(self.fleet.members, Member.is_ready, "become ready")
        self.wait_for_agreement(self.fleet.members)

    def scenario(self) -> Scenario:
        end = max(1, math.ceil(1000 * self._launch_seconds))
        return Scenario([f"at 0s..{end}ms join"], end_ms=end, lead=end / 1000)


class Deploy(Step):
    title = "rolling deploy"
    _senders: Sequence[Member] = ()

    def perform(self) -> None:
        members = self.fleet.members
        for first in range(min(BATCHES, len(members))):
            self._restart(members[first::BATCHES])
        until(self.ledger.is_delivered, "all messages arrive", self.timeout, step=0.5)

    def _restart(self, batch: Sequence[Member]) -> None:
        self._senders = self.fleet.others(batch)
        # A message is in flight when its sender stops.
        self.ledger.send(batch)
        for member in batch:
            member.process.send_signal(signal.SIGTERM)
        self.wait_for_each(batch, Member.has_left, "stop")
        restart = now() + DOWNTIME
        while now() < restart:
            self.meanwhile()
            time.sleep(0.05)
        for member in batch:
            member.start(waits=False)
        self.wait_for_each(batch, Member.is_ready, "become ready")
        self.wait_for_agreement(self.fleet.members)

    def meanwhile(self) -> None:
        self.ledger.send_if_due(self._senders)


class LoseZone(Step):
    """The simulator has no such figure: it measures agreement only after partitions have ended."""
    title = "a third is cut off"

    def perform(self) -> None:
        zone, rest = self.fleet.first_zone, self.fleet.others(self.fleet.first_zone)
        self.ledger.expect_failures(zone, lost=rest)
        self.ledger.expect_failures(rest, lost=zone)
        self.fleet.partition()
        self.wait_for_agreement(zone, rest)


class HealZone(Step):
    """The simulator has no such figure: its partitions have no chosen sizes."""
    title = "the third returns"

    def perform(self) -> None:
        self.ledger.expected_warnings.append("another member had declared this member failed")
        self.fleet.heal()
        self.wait_for_agreement(self.fleet.members)


class KillHalf(Step):
    title = "half are killed"

    def perform(self) -> None:
        killed = random.Random(1).sample(self.fleet.members, len(self.fleet.members) // 2)
        self.survivors = self.fleet.others(killed)
        self.ledger.expect_failures(self.survivors, lost=killed)
        for member in killed:
            member.process.send_signal(signal.SIGKILL)
        self.wait_for_agreement(self.survivors)

    def scenario(self) -> Scenario:
        # With an end at the same instant, the simulator may find agreement before the crash.
        return Scenario(["at 40s crash 50%"], end_ms=40_001)


# In the order in which they run.
PHASES: dict[str, list[type[Step]]] = {
    "start": [Start], "deploy": [Deploy], "zone": [LoseZone, HealZone], "failure": [KillHalf],
}


@dataclass(frozen=True)
class Outcome:
    step: Step
    seconds: float
    kilobytes: float
    # Why the step did not complete.
    failure: str | None

    @property
    def has_passed(self) -> bool:
        ledger = self.step.ledger
        return not (self.failure or ledger.missing or ledger.gaps or ledger.false_failures)


def measure(step: Step) -> Outcome:
    begin, failure = now(), None
    try:
        step.perform()
    except (Failure, OSError) as error:
        failure = str(error)
    seconds, kilobytes = now() - begin, step.ledger.kilobytes(step.survivors)
    if not failure:
        time.sleep(AFTERMATH)
    step.ledger.read_events()
    return Outcome(step, seconds, kilobytes, failure)
