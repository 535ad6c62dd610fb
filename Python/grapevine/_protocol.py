"""The lines of the control socket, as Docs/control-socket.md describes them. Nothing here does I/O."""

import base64
import functools
import json
import re
from collections.abc import Iterable
from typing import Any, NamedTuple, TypeVar

Data = str | bytes | bytearray | memoryview
# A mapping is invariant in its keys, so `Mapping[Data, Data]` would reject a `dict[str, str]`.
Key = TypeVar("Key", bound=Data)
Line = dict[str, Any]
# The lines of one answer. The last line has `end` or `error`.
Answer = list[Line]

# The agent's `ControlLine.lineLimit`.
LINE_LIMIT: int = 1024
# The whole answer to a broadcast.
_PLAIN_END: bytes = b'{"end":true}\n'
_JSON: json.JSONDecoder = json.JSONDecoder()
_UNSAFE: re.Pattern[bytes] = re.compile(rb"[\x00-\x20%\x7f]")


class Error(Exception):
    """A request has failed. `reason` is the agent's name for the cause, where it has one."""

    def __init__(self, text: str, reason: str | None = None) -> None:
        super().__init__(text)
        self.reason: str | None = reason


class ConditionFailed(Error):
    """The condition of a write does not hold. Nothing was written."""


class Unavailable(Error):
    """No agent was ready in time. Nothing was written."""


class Unconfirmed(Error):
    """The agent has not answered a write. The write may have been done, and is not repeated."""


class Truncated(Error):
    """The `members` sent only the beginning of their answers. `answers` has all answers, including those."""

    members: list[str]
    answers: list[tuple[str, bytes]]


class Incomplete(Error):
    """The `members` did not reply in time, or not in full. `answers` has the other members' answers.

    `failures` has the reason for each of the `members` whose handler or command has failed.
    """

    members: list[str]
    failures: dict[str, str]
    answers: list[tuple[str, bytes]]


class Message(NamedTuple):
    """A broadcast, or a direct message. `sender` is a name or an address, as `send` accepts it.

    `is_history` marks a message from before the agent first joined, such as one that was missed during a
    restart without `data`. Only a message with `may_be_repeated` can have come before.
    """

    topic: str
    data: bytes
    sender: str
    is_direct: bool
    is_history: bool
    may_be_repeated: bool


class Loss(NamedTuple):
    """Messages may be missing here. A cache must be cleared."""

    reason: str
    text: str


class Question(NamedTuple):
    """A question of another member, for `answer`."""

    data: bytes
    sender: str
    id: str


class Entry(NamedTuple):
    """A tuple. `expires_at` is in seconds since 1970."""

    key: str
    value: bytes
    version: str
    expires_at: float | None
    is_ephemeral: bool


class Member(NamedTuple):
    """A living member. `name` is its address if it has no name."""

    name: str
    address: str
    tags: dict[str, str]
    id: str
    is_suspected: bool
    is_self: bool


def to_bytes(data: Data) -> bytes:
    """Encodes text as UTF-8. The surrogates of PEP 383 stand for other bytes."""
    if isinstance(data, bytes):
        return data
    if isinstance(data, str):
        return data.encode("utf-8", "surrogateescape")
    try:
        return bytes(memoryview(data))
    except TypeError:
        raise TypeError(f"expected text or bytes, not {type(data).__name__}") from None


def to_text(data: Data) -> str:
    return to_bytes(data).decode(errors="surrogateescape")


def word(data: bytes) -> bytes:
    return _UNSAFE.sub(_escape, data) or b"%"


def _escape(found: re.Match[bytes]) -> bytes:
    return b"%%%02x" % found[0][0]


def key_words(keys: Iterable[Data]) -> list[bytes]:
    """Returns keys as words of requests."""
    data: list[bytes] = [
        key.encode("utf-8", "surrogateescape") if type(key) is str else to_bytes(key) for key in keys]
    if (longest := max(map(len, data), default=0)) > 255:
        raise Error(f"a key has {longest} bytes, and may have at most 255", "keyTooLong")
    # One search shows that most batches need no escapes.
    return data if all(data) and not _UNSAFE.search(b"".join(data)) else [word(key) for key in data]


def words(*items: Data) -> bytes:
    """Returns words as a line has them."""
    line: bytes = b" ".join([word(to_bytes(item)) for item in items])
    if len(line) > LINE_LIMIT:
        raise Error(f"a request has at most {LINE_LIMIT} bytes: use shorter keys and names, or fewer topics")
    return line


def request(*items: Data) -> bytes:
    return words(*items) + b"\n"


@functools.lru_cache(maxsize=256)
def broadcast_options(topic: bytes, order: str) -> bytes:
    """Returns the end of a broadcast's line. Most programs repeat a few topics."""
    if order not in ("fifo", "causal", "none", "urgent"):
        raise ValueError(f"order is {order!r}: use 'fifo', 'causal', 'none' or 'urgent'")
    return request(*[b"topic=" + topic] * bool(topic), f"order={order}")


def milliseconds(name: str, seconds: float | None) -> list[str]:
    """Returns the word of an optional time."""
    return [] if seconds is None else [f"{name}={round(seconds * 1000)}"]


def put(key: Data, value: bytes, *options: str) -> bytes:
    return request("tuple-put", key, str(len(value)), *options) + value


def checked(answer: Answer) -> Line:
    """Returns the last line of an answer, or raises its error."""
    last: Line = answer[-1]
    if "error" not in last:
        return last
    reason: str | None = last.get("reason")
    raise (ConditionFailed if reason == "condition" else Error)(last["error"], reason)


def payload(line: Line) -> bytes:
    return bytes.fromhex(line["bytes"]) if "bytes" in line else str.encode(line["payload"])


def sender(line: Line) -> str:
    """Returns the most useful name of a line's member. Only its run is known before it is listed."""
    return str(line.get("name") or line.get("address") or line.get("sender") or line["member"])


def check_complete(answer: Answer, named: list[str]) -> None:
    """Raises Incomplete if a reply to `ask` is missing. `named` has the names or addresses of `to`."""
    last: Line = answer[-1]
    if last["answers"] >= last["expected"]:
        return
    lines: Answer = [line for line in answer if "payload" in line]
    replied: set[str | None] = {line.get(field) for line in lines for field in ("name", "address")}
    # Agents before 0.10.0 only count the members that they ask.
    missing: list[str] = last.get("missing", [name for name in named if name not in replied])
    missing += [sender(line) for line in lines if line.get("truncated")]
    failures: dict[str, str] = last.get("failures", {})
    names: str = ", ".join(f"{name} ({failures[name]})" if name in failures else name for name in missing)
    error: Incomplete = Incomplete(
        f"{last['answers']} of {last['expected']} members replied{names and ', missing ' + names}: "
        "pass partial=True to accept the replies that arrive in time", "incomplete")
    error.members, error.failures = missing, failures
    error.answers = replies([line for line in lines if not line.get("truncated")])
    raise error


def replies(answer: Answer) -> list[tuple[str, bytes]]:
    """Returns the names and payloads of the replies to `ask`. Raises Truncated if one is incomplete."""
    found: list[tuple[str, bytes]] = [(sender(line), payload(line)) for line in answer if "payload" in line]
    if members := [sender(line) for line in answer if line.get("truncated")]:
        error: Truncated = Truncated(
            f"the answer of {', '.join(members)} is truncated: it exceeds that agent's --answer-limit, "
            "or this agent's --message-limit", "truncated")
        error.members, error.answers = members, found
        raise error
    return found


def key(line: Line) -> str:
    return str(line["key"]) if "key" in line else to_text(bytes.fromhex(line["keyHex"]))


def value(line: Line) -> bytes | None:
    if "value" in line:
        return str.encode(line["value"])
    return base64.b64decode(line["valueBase64"]) if "valueBase64" in line else None


def entry(line: Line) -> Entry:
    end: float | None = line["expiresAt"] / 1000 if "expiresAt" in line else None
    # This saves a call of Python code for each tuple of a list.
    return tuple.__new__(Entry, (key(line), value(line) or b"", line["version"], end, "ephemeral" in line))


def entries(answer: Answer) -> list[Entry]:
    """Converts the lines of a list to tuples.

    It empties `answer` as it goes, so that the tuples reuse the memory of the lines.
    """
    new = tuple.__new__
    answer.reverse()
    # A permanent tuple with a text key and value has four fields, and needs no call of Python code.
    return [
        new(Entry, (line["key"], line["value"].encode(), line["version"], None, False))
        if len(line) == 4 and "key" in line and "value" in line else entry(line)
        for _ in range(len(answer)) if "version" in (line := answer.pop())]


def member(line: Line) -> Member | None:
    """Returns None for a member that has left or failed."""
    if line["status"] not in ("alive", "suspect"):
        return None
    return Member(
        sender(line), line["address"], line["tags"], line["id"], line["status"] == "suspect", "self" in line)


class Decoder:
    """Splits the agent's bytes into lines, in linear time also for a line of megabytes."""

    def __init__(self) -> None:
        self._rest: bytearray = bytearray()

    def lines(self, chunk: bytes) -> list[Line]:
        if not self._rest and chunk == _PLAIN_END:
            return [{"end": True}]
        whole, end, rest = chunk.rpartition(b"\n")
        if not end:
            self._rest += rest
            return []
        # JSON escapes line feeds within strings. One call parses all lines.
        text: bytes = b"[%b%b]" % (self._rest, whole.replace(b"\n", b","))
        self._rest = bytearray(rest)
        try:
            lines: list[Line] = _JSON.raw_decode(text.decode("utf-8", "replace"))[0]
        except json.JSONDecodeError:
            raise ConnectionError("the process at the socket is not an agent") from None
        return lines
