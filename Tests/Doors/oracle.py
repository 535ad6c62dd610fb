"""The contract that every interface keeps with its reader. Docs/concepts.md states it for users.

1. A reader that is in place gets each message once, or a sign of loss. A reader that resumes is owed the
   time in between. A repetition is marked, and history never passes for new.
2. In a quiet cluster, what a reader has built equals the map, or the list of members.
3. A partial state never passes for the whole, and decides no condition.
4. What was confirmed is done.
5. A reader at a member that keeps running gets no sign of loss for a deploy, a cut or a pause.
6. A held tuple is in the map while its program runs, and ends with that program.
"""

import math
from dataclasses import dataclass, field
from time import monotonic as now

# Ages omit the time in sockets, so a message that is on its way may reach a reader that came later.
ON_ITS_WAY = 5


@dataclass
class Message:
    topic: str
    origin: object
    run: tuple
    sent: float
    # Whether its agent has confirmed it, and has not been killed before it could pass it on.
    is_safe: bool = False
    seen_at: set = field(default_factory=set)

    @property
    def is_owed(self):
        return self.is_safe or bool(self.seen_at - {self.origin})


class Oracle:
    def __init__(self):
        self.messages, self.faults, self.deliveries = {}, [], 0
        # The event under way, and the servers at which it may cause signs of loss.
        self.event, self.troubled = "the start", set()
        # The readers at those servers that must get all of their absence.
        self.resuming = set()

    def report(self, server, text):
        if server.is_judged:
            self.faults.append(f"{self.event}: {server.name}: {text}")

    def did_kill(self, server):
        for message in list(self.messages.values()):
            if message.origin is server and message.sent > now() - ON_ITS_WAY:
                message.is_safe = False


class Reader:
    """What one reader of messages has seen, in all its runs."""

    def __init__(self, oracle, server, name, topic):
        self.oracle, self.server, self.name, self.topic = oracle, server, name, topic
        # When it last got each message.
        self.seen, self.wrong = {}, {}
        self.forget()

    def forget(self):
        """Begins a run that does not resume an earlier one."""
        self.born, self.owed_from, self.excused = now(), math.inf, []

    def place(self):
        self.owed_from = min(self.owed_from, now())

    def take(self, number, mark="new"):
        message = self.oracle.messages[int(number)]
        if mark == "new" and message.sent < self.born - ON_ITS_WAY:
            self.wrong.setdefault("old messages passed for new", []).append(number)
        elif mark == "new" and int(number) in self.seen:
            self.wrong.setdefault("messages came twice without a mark", []).append(number)
        elif mark == "repeated" and self.born < self.seen.get(int(number), 0) < self.server.recorded_at:
            self.wrong.setdefault("messages were repeated long after they were handled", []).append(number)
        elif mark == "history" and message.sent > self.owed_from:
            self.wrong.setdefault("new messages were marked as history", []).append(number)
        self.seen[int(number)] = now()
        message.seen_at.add(self.server)
        self.oracle.deliveries += 1

    def lose(self, sign, until=None):
        """Takes a sign of loss, which stands for the messages that were sent before it."""
        self.excused.append((0, until or now()))
        if self.server not in self.oracle.troubled or self in self.oracle.resuming:
            self.oracle.report(self.server, f"{self.name}: a needless sign of loss: {sign}")

    def lacks(self, before):
        return [
            number
            for number, message in self.oracle.messages.copy().items()
            if number not in self.seen
            and message.topic == self.topic
            and self.owed_from < message.sent < before
            and message.is_owed
            and not any(start <= message.sent <= end for start, end in self.excused)
        ]

    def end(self):
        """Ends a run of an ordered reader. Its end excuses no message that a later one has passed."""
        messages, last = self.oracle.messages, {}
        for number in sorted(self.seen):
            last[messages[number].run] = number
        if holes := [number for number in self.lacks(now()) if number < last.get(messages[number].run, 0)]:
            self.wrong["messages were skipped"] = holes

    def judge(self, before):
        wrong, self.wrong = {**self.wrong, "messages were lost in silence": self.lacks(before)}, {}
        self.excused.append((0, before))
        for text, numbers in wrong.items():
            if numbers:
                self.oracle.report(self.server, f"{self.name}: {len(numbers)} {text}, such as {numbers[:3]}")
