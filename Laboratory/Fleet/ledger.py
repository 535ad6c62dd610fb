"""Records what a phase sends, and judges what the agents print meanwhile."""

import re
from collections import Counter
from collections.abc import Sequence

from Bed import Record, now
from fleet import Member

# Bytes of the messages, in turn. Those above 1,000 travel in fragments.
LENGTHS = (16, 200, 1000, 64, 5000, 16, 200, 1000, 64, 20_000)
# Seconds between messages, at least.
MESSAGE_INTERVAL = 0.1

# A notice is also a line of the log, which is the event `text`.
WARNINGS = {"nameConflict", "joinFailed", "versionMismatch", "transfer", "damagedTuple", "text"}


class Ledger:
    def __init__(self, members: Sequence[Member]) -> None:
        self.messages = 0
        self.gaps = 0
        self.false_failures = 0
        # By their text, with N for each number.
        self.warnings: Counter[str] = Counter()
        self.expected_warnings: list[str] = []
        self._members = members
        self._bytes_before = {member: member.host.bytes_sent() for member in members}
        self._pending: dict[Member, set[str]] = {member: set() for member in members}
        self._unreachable: dict[Member, set[str]] = {}
        self._next_message = now()

    @property
    def missing(self) -> int:
        return sum(map(len, self._pending.values()))

    def expect_failures(self, observers: Sequence[Member], lost: Sequence[Member]) -> None:
        self._unreachable |= dict.fromkeys(observers, {member.name for member in lost})

    def kilobytes(self, members: Sequence[Member]) -> float:
        """Returns what the members have sent, on average."""
        sent = sum(member.host.bytes_sent() - self._bytes_before[member] for member in members)
        return sent / len(members) / 1000

    def send_if_due(self, senders: Sequence[Member]) -> None:
        if now() >= self._next_message:
            self.send(senders)

    def send(self, senders: Sequence[Member]) -> None:
        """Broadcasts a message that all other members must deliver, also those that are stopped."""
        sender = senders[self.messages % len(senders)]
        payload = str(self.messages).ljust(LENGTHS[self.messages % len(LENGTHS)], "x")
        sender.request(f"broadcast {len(payload)}", payload.encode())
        self._next_message = now() + MESSAGE_INTERVAL
        self.messages += 1
        for member, pending in self._pending.items():
            if member is not sender:
                pending.add(payload)

    def read_events(self) -> None:
        for member in self._members:
            for event in member.new_events():
                self._record(member, event)

    def is_delivered(self) -> bool:
        self.read_events()
        return self.missing == 0

    def _record(self, member: Member, event: Record) -> None:
        kind = event.get("event")
        if kind == "delivery":
            self._pending[member].discard(event["payload"])
        elif kind in ("gap", "orderGap"):
            self.gaps += 1
            self._warn(event)
        elif kind == "member" and event["change"] == "failed":
            self.false_failures += event.get("name") not in self._unreachable.get(member, ())
        elif kind in WARNINGS or "error" in event or event.get("level") in ("warning", "error"):
            self._warn(event)

    def _warn(self, event: Record) -> None:
        text = re.sub(r"^\S+Z ", "", str(event.get("text", event)))
        if not any(expected in text for expected in self.expected_warnings):
            self.warnings[re.sub(r"\b[0-9a-f]{8,}\b|\d+([-.:,]\d+)*", "N", text)] += 1
