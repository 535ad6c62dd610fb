"""The contract that every interface keeps with its reader. Docs/concepts.md states it for users.

1. A reader that is in place gets each message once, or a sign of loss. A reader that resumes is owed the
   time in between. A repetition is marked, and history never passes for new.
2. In a quiet cluster, what a reader has built equals the map, or the list of members.
3. A partial state never passes for the whole, and decides no condition. The first ready answer after a
   start has the members and the held tuples of all running servers. A server that is paused or cut off
   is excused only if it counted as failed after that start, and within the last 5 s before the answer.
4. What was confirmed is done.
5. A sign of loss needs a cause, and excuses only what that cause can have lost. A deploy, a cut, a pause
   and a backlog within the budget are no cause at a member that keeps running.
6. Ordered messages come in their order, also across their sender's restarts. The manual lists rare cases of
   disorder (Docs/faults.md), but no sequence has needed an exception for them.
7. Messages between two healthy servers do not wait for a third.
8. A held tuple is in the map while its program runs, and ends with that program.
9. A server that returns catches up in at most three times the time that its link needs for the backlog,
   plus 10 s. It may always take the 25 s of any message. Being slow is no cause for a sign of loss.

exceptions.py lists what the oracle tolerates nevertheless.
"""

import math
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field

from exceptions import EXCEPTIONS

# Ages omit the time in sockets, so a message that is on its way may reach a reader that came later.
ON_ITS_WAY = 5
# Chosen here: senders may wait for a member until it has failed, and a newcomer 5 s for history. The
# shortest timeout for a missing message is 30 s (Docs/limits.md).
LONGEST_DELAY = 25
# Chosen here: a margin for headers, repeated requests and congestion control.
CATCH_UP_FACTOR = 3
# Chosen here: the seconds in which members form their links again after a partition.
LINKING = 10
OUT_OF_ORDER = "messages came after later ones"
DELAYED = f"messages between healthy servers took over {LONGEST_DELAY} s"
SLOW_CATCH_UP = f"messages came late after a return, beyond {CATCH_UP_FACTOR} times what the link needs"


@dataclass(eq=False)
class Run:
    """An agent from its start to its end."""

    server: str
    # A kill may have lost what it has sent since this time, and what was still on its way then.
    unsafe_from: float = math.inf
    on_their_way: Collection[int] = ()
    ended: float = math.inf
    # In each topic, the last causal message of another server that it has delivered.
    questions: "dict[str, Message]" = field(default_factory=dict)

    def hear(self, message: "Message") -> None:
        if message.order == "causal" and message.run.server != self.server:
            self.questions[message.topic] = message


@dataclass(eq=False, slots=True)
class Message:
    number: int
    topic: str
    run: Run
    order: str
    sent: float
    # A causal message of this topic that its sender had received from another server.
    question: "Message | None"
    # When the request ended.
    answered: float = math.inf
    # When its agent resumed, if that was paused before the message had reached another server.
    resumed: float = -math.inf
    is_confirmed: bool = False
    has_spread: bool = False

    @property
    def is_owed(self) -> bool:
        return self.has_spread or self.is_confirmed and not self.is_unsafe

    @property
    def is_unsafe(self) -> bool:
        return self.answered > self.run.unsafe_from or self.number in self.run.on_their_way


@dataclass(eq=False)
class Cause:
    """Something that permits signs of loss, at some readers or at all."""

    # The exception for each permitted reason.
    signs: dict[str, str]
    # The exception for a missing message that such a sign stands for, and which messages those can be.
    loss: str | None = None
    can_lose: Callable[[Message], bool] = lambda _: False
    reaches: "Callable[[Reader], bool]" = lambda _: True
    # It ends with the first verdict after this time.
    lasts_until: float = 0


@dataclass
class Failure:
    """The time during which one healthy server listed a member as failed."""

    observer: str
    member: str
    start: float
    end: float = math.inf


@dataclass
class Omission:
    """A member, or one of its held tuples, that a first ready answer lacked."""

    server: str
    member: str
    report: str
    # The answer may reflect the cluster at any time between these two: news and the answer itself take time.
    earliest: float
    answered_at: float


class Oracle:
    """What was sent, and what has happened to the servers."""

    def __init__(self, now: Callable[[], float] = time.monotonic) -> None:
        self.now, self.event, self.deliveries = now, "the start", 0
        self.messages: list[Message] = []
        self.causes: list[Cause] = []
        self.faults: list[str] = []
        self.unjudged: set[str] = set()
        # Since when each server is healthy; infinite while it is not.
        self.healthy_since: dict[str, float] = defaultdict(float)
        # When each server must have fetched its latest backlog.
        self.catch_up_deadline: dict[str, float] = {}
        self.numbering, self.counting = threading.Lock(), threading.Lock()
        self.exceptions: Counter[str] = Counter()
        # The members and held tuples that each server had at the last verdict.
        self.known: dict[str, dict[str, set[str]]] = {}
        # The members and held tuples whose programs have been stopped since then.
        self.stopped: set[str] = set()
        self.omissions: list[Omission] = []
        self.failures: list[Failure] = []

    def send(self, run: Run, topic: str, order: str = "none") -> Message:
        """Numbers a message. The messages of one run and topic must reach their agent in this order."""
        question = run.questions.get(topic) if order == "causal" else None
        with self.numbering:
            self.messages.append(Message(len(self.messages), topic, run, order, self.now(), question))
            return self.messages[-1]

    def did_send(self, message: Message, is_confirmed: bool = True) -> None:
        message.answered, message.is_confirmed = self.now(), is_confirmed

    def report(self, server: str, text: str) -> None:
        if server not in self.unjudged:
            self.faults.append(f"{self.event}: {server}: {text}")

    def count(self, server: str, *exceptions: str) -> None:
        """Counts a use of the first listed of these exceptions. Raises ValueError for an unlisted one."""
        name = min(exceptions, key=list(EXCEPTIONS).index)
        if server not in self.unjudged:
            with self.counting:
                self.exceptions[name] += 1

    def set_health(self, server: str, is_healthy: bool) -> None:
        self.healthy_since[server] = self.now() if is_healthy else math.inf

    def expect_catch_up(self, server: str, backlog: int, spare_rate: float) -> float:
        """Returns the deadline for a server that has just returned and lacks so many bytes.

        `spare_rate` is the bytes a second that each of its members can receive besides new messages."""
        self.catch_up_deadline[server] = self.now() + LINKING + CATCH_UP_FACTOR * backlog / spare_rate
        return self.catch_up_deadline[server]

    def will_stop(self, server: str, keeps_agent: bool = False) -> None:
        """Records that a server's programs end, so that first answers need not include them."""
        self.set_health(server, False)
        for names in self.known.get(server, {}).values():
            self.stopped |= names - {server} if keeps_agent else names

    def take_first_answer(
        self, server: str, request: str, state: str, names: set[str], listening_at: float = math.inf
    ) -> None:
        for other, known in self.known.items():
            for name in sorted(known[state] - names):
                if name not in self.stopped:
                    # An agent has the name of its server, and writes the held tuples.
                    member = name if state == "members" else other
                    text = f"{request}: the first ready answer lacks {name}"
                    now = self.now()
                    earliest = max(min(listening_at, now), now - ON_ITS_WAY)
                    self.omissions.append(Omission(server, member, text, earliest, now))
                elif other != server:
                    self.count(server, "ready-without-restarting-server")

    def take_status(self, observer: str, member: str, status: str) -> None:
        if status == "failed" and self.healthy_since[observer] < math.inf:
            self.failures.append(Failure(observer, member, self.now()))
        elif status == "alive":
            for failure in self.failures:
                if (failure.observer, failure.member) == (observer, member):
                    failure.end = min(failure.end, self.now())

    def judge_first_answers(self) -> None:
        for omission in self.omissions:
            if any(
                each.member == omission.member
                and each.start <= omission.answered_at and omission.earliest <= each.end
                for each in self.failures
            ):
                self.count(omission.server, "ready-without-failed-member")
            else:
                self.report(omission.server, omission.report)
        self.omissions, self.failures = [], []

    def will_kill(self, run: Run, survivors: "Collection[Reader]", lasts_until: float = 0) -> None:
        """Permits signs for what survivors lack of a run. They close no later subscriber (Docs/redis.md)."""
        run.unsafe_from = self.now()
        run.on_their_way = {message.number for reader in survivors for message in reader.lacks(math.inf)}
        self.causes += [
            Cause({"lost": "gap-after-kill", "overtaken": "overtaken-after-kill"}, lasts_until=lasts_until),
            Cause({"closed": "closed-after-kill"}, lasts_until=lasts_until,
                  reaches=lambda reader: reader.born < run.ended + ON_ITS_WAY)]

    def will_resume(self, run: Run, paused_at: float) -> None:
        """Dates the messages anew that a paused agent may only have queued: no other server has them."""
        for message in self.messages[:]:
            if message.run is run and message.sent > paused_at - ON_ITS_WAY and not message.has_spread:
                message.resumed = self.now()

    def end_causes(self) -> None:
        """Follows a verdict. The time that a backlog has left unused excuses no delay of a later event."""
        self.catch_up_deadline = {}
        self.causes = [cause for cause in self.causes if cause.lasts_until > self.now()]


class Reader:
    """What one reader of messages has seen, in all its runs."""

    def __init__(self, oracle: Oracle, server: str, name: str, topic: str) -> None:
        self.oracle, self.server, self.name, self.topic = oracle, server, name, topic
        # When it last got each message.
        self.seen: dict[int, float] = {}
        self.wrong: dict[str, list[int]] = defaultdict(list)
        self.needless: list[str] = []
        # The number of the first message without a verdict.
        self.judged = 0
        # The time up to which its last runs have surely recorded what they handled.
        self.recorded_at = -math.inf
        self.forget()

    def forget(self, elder: "Reader | None" = None) -> None:
        """Begins a run that does not resume an earlier one. The elder has read since the member joined."""
        self.born, self.elder = self.oracle.now(), elder
        self.owed_from, self.signed_at = math.inf, -math.inf
        # The time of the last sign for each cause.
        self.excuses: dict[Cause, float] = {}
        # The highest number among each server's ordered messages, and questions whose answer has come.
        self.highest: dict[str, int] = {}
        self.passed: set[Message] = set()

    def count(self, *exceptions: str) -> None:
        self.oracle.count(self.server, *exceptions)

    def place(self) -> None:
        self.owed_from = min(self.owed_from, self.oracle.now())

    def take(self, number: int, mark: str = "new") -> None:
        message, last = self.oracle.messages[number], self.seen.get(number)
        if message.topic != self.topic:
            self.wrong["messages were meant for other readers"].append(number)
        elif mark == "new" and self.age(message) > ON_ITS_WAY:
            self.wrong["old messages passed for new"].append(number)
        elif mark == "new" and last is not None:
            self.wrong["messages came twice without a mark"].append(number)
        elif mark == "repeated" and last is not None and self.born < last < self.recorded_at:
            self.wrong["messages were repeated long after they were handled"].append(number)
        elif mark == "history" and message.sent > self.owed_from:
            self.wrong["new messages were marked as history"].append(number)
        elif mark == "repeated" and last is not None:
            self.count("marked-duplicate")
        elif mark == "new" and self.age(message) > 0:
            self.count("in-flight-at-start")
        elif mark == "new" and self.age(message, counts_pause=True) > ON_ITS_WAY:
            self.count("queued-during-pause")
        if last is None and mark != "history":
            self.check_delay(message)
            if message.order != "none":
                self.check_order(message)
        self.seen[number] = self.oracle.now()
        message.has_spread |= self.server != message.run.server
        self.oracle.deliveries += 1

    def age(self, message: Message, counts_pause: bool = False) -> float:
        """Returns how long before the member began it was sent, or before this reader began delivered."""
        if self.elder:
            delivered = self.elder.seen.get(message.number, math.inf)
            return max(self.elder.age(message, counts_pause), self.born - delivered)
        return self.born - (message.answered if counts_pause else max(message.answered, message.resumed))

    def check_order(self, message: Message) -> None:
        sender = message.run.server
        self.highest[sender] = max(self.highest.get(sender, 0), message.number)
        if self.highest[sender] > message.number or message in self.passed:
            self.wrong[OUT_OF_ORDER].append(message.number)
        if message.question and message.question.number not in self.seen:
            self.passed.add(message.question)

    def check_delay(self, message: Message) -> None:
        now, since = self.oracle.now(), self.oracle.healthy_since
        if message.sent <= self.owed_from:
            return
        deadline = self.oracle.catch_up_deadline.get(self.server, -math.inf)
        delay = now - max(message.sent, since[self.server], since[message.run.server])
        if delay <= LONGEST_DELAY:
            if now - message.sent > LONGEST_DELAY:
                self.count("delay-while-away")
            elif delay > ON_ITS_WAY:
                self.count("delay-within-limit")
        elif now <= deadline:
            self.count("delay-behind-backlog")
        else:
            self.wrong[SLOW_CATCH_UP if message.sent < deadline else DELAYED].append(message.number)

    def lose(self, reason: str, text: str = "") -> None:
        """Takes a sign of loss, which stands for what its causes have lost before it."""
        self.signed_at = self.oracle.now()
        causes = [cause for cause in self.oracle.causes if reason in cause.signs and cause.reaches(self)]
        self.excuses = self.excuses | dict.fromkeys(causes, self.signed_at)
        if causes:
            self.count(*(cause.signs[reason] for cause in causes))
        else:
            self.needless.append(f"{reason} {text}".strip())

    def exempt(
        self, condition: Callable[[Message], bool], before: float = math.inf, exception: str | None = None
    ) -> None:
        """Excuses messages without a sign. That is an exception if the contract owes them to this reader."""
        self.excuses = self.excuses | {Cause({}, exception, condition): before}

    def awaits(self, message: Message) -> bool:
        is_unseen = message.topic == self.topic and message.number not in self.seen
        return is_unseen and self.owed_from < message.sent

    def causes_of_loss(self, message: Message) -> list[Cause]:
        return [cause for cause, at in self.excuses.items() if message.sent <= at and cause.can_lose(message)]

    def misses(self, message: Message) -> bool:
        return self.awaits(message) and message.is_owed and not self.causes_of_loss(message)

    def count_if_excused(self, message: Message) -> None:
        if not self.awaits(message):
            return
        if message.is_confirmed and not message.is_owed:
            self.count("lost-with-killed-sender")
        elif message.is_owed and (names := [each.loss for each in self.causes_of_loss(message) if each.loss]):
            self.count(*names)

    def lacks(self, before: float) -> Iterator[Message]:
        recent = self.oracle.messages[self.judged:]
        return (message for message in recent if message.sent < before and self.misses(message))

    def is_waiting(self, before: float) -> bool:
        """Whether more time can change its verdict."""
        return not self.needless and any(self.lacks(before))

    def end(self) -> None:
        """Ends a run of an ordered reader. That excuses no stall, and no message that a later one passed."""
        recent = self.oracle.messages[self.judged:]
        last = {message.run: message.number for message in recent if message.number in self.seen}
        for message in self.lacks(math.inf):
            self.check_delay(message)
            if message.number < last.get(message.run, 0):
                self.wrong["messages were skipped"].append(message.number)
            else:
                self.count("lost-at-disconnect")
        self.owed_from = math.inf

    def judge(self, before: float) -> None:
        """Reports what was wrong since the last verdict, and what it lacks of the messages before a time."""
        messages, lacking = self.oracle.messages, [message.number for message in self.lacks(before)]
        wrong, needless, self.wrong, self.needless = self.wrong, self.needless, defaultdict(list), []
        if needless:
            self.oracle.report(self.server, f"{self.name}: {len(needless)} needless signs of loss, "
                               f"with {len(lacking)} messages missing: {needless[0]}")
            # The next verdict is not to wait for the rest of this loss.
            self.exempt(lambda _: True, self.signed_at)
        elif lacking:
            wrong["messages were lost without a sign that stands for them"] = lacking
        for text, numbers in wrong.items():
            first = messages[numbers[0]]
            self.oracle.report(
                self.server, f"{self.name}: {len(numbers)} {text}, such as {numbers[:3]}; the first is of "
                f"{first.run.server}, {self.oracle.now() - first.sent:.1f} s old")
        while self.judged < len(messages) and messages[self.judged].sent < before:
            self.count_if_excused(messages[self.judged])
            self.judged += 1
