"""Sends the same random commands to an agent and to a real Redis, and compares what each client gets."""

import random

from Bed.resp import Client, Closed, Error, encode

# A Redis that refuses what the agent refuses.
RULES = "--user default on {} ~* &* -@all +@pubsub +@connection +multi +exec +discard"
PASSWORD = "0123456789abcdef"
KINDS = ["", "P", "S"]


def name(draw):
    if draw.random() < 0.1:
        return draw.choice([b"\xff\r\n", b"\0", b"c" * 239, b"c" * 240, b"c" * 300, b""])
    return "".join(draw.choices("ab-]^\\*", weights=[8, 8, 1, 1, 1, 1, 1], k=draw.randint(1, 3))).encode()


def pattern(draw):
    return "".join(draw.choices("ab*?[]^-\\", weights=[3, 3, 4, 2, 2, 2, 1, 1, 1], k=draw.randint(0, 6)))


def command(draw, is_queueing):
    def some(make, least=0):
        return [make(draw) for _ in range(draw.randint(least, 3))]

    kind = draw.choice(KINDS)
    payload = draw.randbytes(draw.choice([0, 1, 20, 20, 1_500, 40_000]))
    choices = [
        (20, [draw.choice(["PUBLISH", "publish", "SPUBLISH"]), name(draw), payload]),
        (3, ["PING", *some(name)]), (1, ["ECHO", payload]), (1, ["ECHO"]), (1, ["PUBLISH", "a"]),
        (1, ["SELECT", draw.choice([0, 15, 16, -1, "x"])]),
        (2, ["PUBSUB", draw.choice(["NUMSUB", "SHARDNUMSUB"]), *some(name)]), (1, ["PUBSUB", "NUMPAT"]),
        (1, ["CLIENT", "SETNAME", draw.choice(["web", "", "a b"])]), (1, ["CLIENT", "GETNAME"]),
        (1, [draw.choice(["CLIENT", "PUBSUB"])]), (1, draw.choice([["GET", "k"], ["SET", "k", "v"]])),
        (2, ["MULTI"]), (6 if is_queueing else 1, ["EXEC"]), (1, ["DISCARD"]), (0.2, ["EXEC", "now"]),
        (0.5, ["NOSUCH", "a"]), (0.5, ["CLIENT", "NOSUCH"]), (0.5, ["RESET"]), (0.2, ["QUIT"]),
    ]
    # Redis 7.0 mixes the replies of these into that of EXEC, or lists in another order.
    choices += [] if is_queueing else [
        (12, [kind + "SUBSCRIBE", *some(pattern if kind == "P" else name)]),
        (6, [kind + "UNSUBSCRIBE", *some(pattern if kind == "P" else name)]),
        (3, ["PUBSUB", draw.choice(["CHANNELS", "SHARDCHANNELS"]), *some(pattern)[:1]]),
        (3, ["HELLO", *draw.choice([[], [2], [3], [3], [4], ["x"], [3, "SETNAME", "n"], [3, "what"]])]),
        (3, ["AUTH", *draw.choice([[PASSWORD], ["default", PASSWORD], ["wrong"], ["other", PASSWORD]])]),
        (1, ["HELLO", 3, "AUTH", "default", draw.choice([PASSWORD, "wrong"])]),
    ]
    return draw.choices([words for _, words in choices], [weight for weight, _ in choices])[0]


def comparable(replies, words):
    """Removes what may differ: the texts of errors, the server's identity, and the orders of hash tables."""
    def plain(value):
        if isinstance(value, tuple):
            return value[0], plain(value[1])
        if isinstance(value, list):
            if value[:1] == [b"server"]:
                return [value[0::2], value[5], value[9:]]
            return [plain(item) for item in value]
        return "-" + value.code if isinstance(value, Error) else value

    replies = plain(replies)
    if words[1:2] in (["CHANNELS"], ["SHARDCHANNELS"]) and isinstance(replies[0], list):
        return sorted(replies[0])
    if len(words) == 1 and words[0].endswith("UNSUBSCRIBE") and not isinstance(replies[0], str):
        rows = [reply[1] if isinstance(reply, tuple) else reply for reply in replies]
        return [type(replies[0]), sorted(repr(row[:2]) for row in rows), [row[2] for row in rows]]
    return replies


def is_message(reply):
    items = reply[1] if isinstance(reply, tuple) else reply
    return isinstance(items, list) and items[:1] in ([b"message"], [b"pmessage"], [b"smessage"])


class Peer:
    """One client at one server. A PING with a mark ends each exchange, unless it would be queued."""

    def __init__(self, address):
        self.client, self.messages, self.is_queueing = Client(address), [], False

    def read(self):
        while is_message(reply := self.client.read()):
            self.messages.append(repr(reply))
        return reply

    def exchange(self, words, data, is_known):
        self.client.socket.sendall(data)
        replies = [self.read()]
        if words[0] == "QUIT":
            return replies + [self.client.is_closed()]
        if words[0] in ("MULTI", "DISCARD", "RESET") and not isinstance(replies[0], Error):
            self.is_queueing = words[0] == "MULTI"
        self.is_queueing &= words[0] != "EXEC"
        if words[0].endswith("SUBSCRIBE") and is_known:
            self.client.send("PING", "mark")
            while "mark" not in repr(reply := self.read()):
                replies.append(reply)
        return replies


def compare(addresses, seed, has_password, steps=1_500):
    draw = random.Random(seed)
    pairs = [[Peer(address) for address in addresses] for _ in range(4)]
    subscribers, guesses = set(), [0 if has_password else None] * len(pairs)
    for step in range(steps):
        index = draw.randrange(len(pairs))
        pair, words = pairs[index], command(draw, pairs[index][0].is_queueing)
        # Without the password, the agent allows less than Redis 7.0, which even sets the name of a HELLO.
        is_much = len(encode(*words)) > 500 or words[2:3] == ["SETNAME"]
        if guesses[index] is not None and (guesses[index] > 10 or is_much):
            words = ["RESET"] if pair[0].is_queueing else ["AUTH", PASSWORD]
        if words[0] == "MULTI" and index in subscribers:
            continue
        is_inline = all(isinstance(word, str) and word.isalnum() for word in words) and draw.random() < 0.3
        data = " ".join(words).encode() + b"\r\n" if is_inline else encode(*words)
        try:
            ours, theirs = (
                comparable(peer.exchange(words, data, guesses[index] is None), words) for peer in pair)
        except Closed as error:
            raise AssertionError(f"seed {seed}, step {step}: closed at {words}") from error
        assert ours == theirs, f"seed {seed}, step {step}: {words} gave {ours}, and Redis {theirs}"[:2_000]
        if guesses[index] is not None:
            is_in = "AUTH" in words and not str(ours[0]).startswith("-")
            guesses[index] = None if is_in else guesses[index] + 1
        if words[0].endswith("SUBSCRIBE"):
            subscribers.add(index)
        if words[0] == "QUIT":
            assert sorted(pair[0].messages) == sorted(pair[1].messages), f"seed {seed}, step {step}"
            pairs[index] = [Peer(address) for address in addresses]
        if words[0] in ("RESET", "QUIT"):
            subscribers.discard(index)
            if has_password and (words[0] == "QUIT" or guesses[index] is None):
                guesses[index] = 0
    for pair in pairs:
        for peer in pair:
            peer.exchange(["QUIT"], encode("QUIT"), False)
        assert sorted(pair[0].messages) == sorted(pair[1].messages), f"seed {seed}: other messages"


def replies_are_those_of_redis(cluster, first=1):
    addresses = [cluster.add()[0].redis, cluster.redis(*RULES.format("nopass").split())]
    for seed in range(first, first + 8):
        compare(addresses, seed, False)


def replies_are_those_of_redis_with_a_password(cluster, first=1):
    secret = cluster.folder / "password"
    secret.touch(0o600)
    secret.write_text(PASSWORD + "\n")
    agent, = cluster.add("--redis-password", secret)
    addresses = [agent.redis, cluster.redis(*RULES.format(">" + PASSWORD).split())]
    for seed in range(first, first + 8):
        compare(addresses, seed, True)
