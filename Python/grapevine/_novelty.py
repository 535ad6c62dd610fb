"""Decides which messages are new to a listener.

A restarted agent may fetch messages from before `listen`, delivered ones and missed ones, all with the same
marks. Their numbers and ages separate them. The gap `restart` stands for those that remain in doubt.
"""

import math

from ._clock import monotonic, time
from ._protocol import Line

# Milliseconds by which `sentAt` may be wrong. Chosen here: `DatedMessage.sentAt` states about 100.
_SLACK: float = 250
# Senders whose numbers are kept. Chosen here: about a megabyte.
_SENDERS: int = 8192


class _Moment:
    def __init__(self) -> None:
        self._wall: float = time()
        self._steady: float = monotonic()

    def readings(self) -> tuple[float, float]:
        """Returns its milliseconds since 1970 by the clock of then, and by today's: it may have been set."""
        return 1000 * self._wall, 1000 * (time() - monotonic() + self._steady)


class Novelty:
    def __init__(self, wants_history: bool, is_alone: bool) -> None:
        self._wants_history: bool = wants_history
        # Whether the agent may first join after the call. It then marks later messages as old too.
        self._was_alone: bool = is_alone
        self._call: _Moment = _Moment()
        # The first and the highest number that was delivered from each sender since a moment.
        self._first: dict[str, int] = {}
        self._highest: dict[str, float] = {}
        self._counted_from: _Moment = self._call
        # The highest at the agent's last restart: history arrives behind newer messages.
        self._before_restart: dict[str, float] = {}
        self._run: str = ""
        self._has_restarted: bool = False
        self._has_ages: bool = True

    def did_fork(self) -> None:
        self._call = self._counted_from = _Moment()
        self._first, self._highest, self._wants_history = {}, {}, False

    def note(self, line: Line) -> None:
        """Handles a line that is no message. One with a position precedes the messages of each connection."""
        run: str = line.get("position", self._run).partition(":")[0]
        if self._run and run != self._run:
            self._before_restart, self._has_restarted, self._has_ages = self._highest.copy(), True, True
        self._run = run
        if line.get("reason") == "undated":
            self._has_ages = False

    def judge(self, line: Line) -> bool | None:
        """Returns whether a broadcast may have come before, or None if it is to be dropped."""
        # The agent's own messages have no number, until they return as history.
        sender, number = line["sender"], line.get("sequence", math.inf)
        may_be_known: bool = self._has_restarted and number <= self._before_restart.get(sender, -1)
        # An age omits the time in transit, so a fetched message may lack its marks.
        if may_be_known and number < self._first.get(sender, 0) and not self._wants_history:
            return None
        is_late: bool = "old" in line or "repeated" in line or line["time"] - line["sentAt"] > _SLACK
        if is_late and not self._wants_history and not self._is_wanted(line, may_be_known):
            return None
        if sender not in self._first:
            if len(self._first) == _SENDERS:
                self._first, self._highest, self._counted_from = {}, {}, _Moment()
            self._first[sender] = line.get("sequence", 0)
        if number > self._highest.get(sender, -1):
            self._highest[sender] = number
        return may_be_known or "repeated" in line

    def _is_wanted(self, line: Line, may_be_known: bool) -> bool:
        if line["sentAt"] < min(self._call.readings()) - _SLACK:
            return False
        if not self._has_restarted:
            return "old" not in line or self._was_alone and self._has_ages
        if line["sender"] in self._before_restart and not may_be_known:
            return True
        is_later: bool = line["sentAt"] > max(self._counted_from.readings()) + _SLACK
        if "history" in line:
            return is_later and self._has_ages and not may_be_known
        return "repeated" not in line or is_later and line["sequence"] >= self._first.get(line["sender"], 0)
