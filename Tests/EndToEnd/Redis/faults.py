"""Under cuts, pauses, kills and restarts, each subscriber gets all once and in order, or is closed."""

import collections
import importlib
import random
import signal
import sys
import threading
import time

from Bed import ROOT, until
from Bed.resp import Closed


class Subscriber(threading.Thread):
    """Reads the numbers that each publisher has sent."""

    def __init__(self, agent):
        super().__init__(daemon=True)
        self.client, self.is_closed = agent.subscriber("numbers"), False
        self.numbers = collections.defaultdict(list)
        self.client.socket.settimeout(None)
        self.since = time.monotonic()
        self.start()

    def run(self):
        try:
            while True:
                publisher, number = self.client.read()[2].split()[:2]
                self.numbers[int(publisher)].append(int(number))
        except (Closed, OSError):
            self.is_closed = True


class Publisher(threading.Thread):
    """Publishes numbers until it is stopped or closed, and notes when it began each."""

    def __init__(self, agent, name, lengths, pause):
        super().__init__(daemon=True)
        self.client, self.id, self.lengths, self.pause = agent.client(timeout=None), name, lengths, pause
        self.times, self.answers, self.is_stopped, self.may_lose = [], [], False, False
        self.sent = None
        self.start()

    def run(self):
        try:
            while not self.is_stopped:
                number, start = len(self.times), time.monotonic()
                text = b"%d %d " % (self.id, number) + b"x" * self.lengths[number % len(self.lengths)]
                self.sent = start
                if not isinstance(self.client("PUBLISH", "numbers", text), int):
                    return
                self.sent = None
                self.answers.append(time.monotonic())
                self.times.append(start)
                time.sleep(self.pause)
        except (Closed, OSError):
            pass

    def waits(self):
        """Returns when each message was sent and answered; the present time for one that still waits."""
        now, sent = time.monotonic(), self.sent
        return [*zip(self.times, self.answers), *([(sent, now)] if sent else [])]

    def stop(self):
        self.is_stopped = True
        self.join(120)
        assert not self.is_alive()


def check(subscribers, publishers):
    def lacks(subscriber, publisher):
        due = {number for number, start in enumerate(publisher.times) if start > subscriber.since}
        return due - set(subscriber.numbers[publisher.id])

    until(lambda: all(
        one.is_closed or not any(lacks(one, other) for other in publishers if not other.may_lose)
        for one in subscribers))
    for subscriber in subscribers:
        for numbers in list(subscriber.numbers.values()):
            assert numbers == sorted(set(numbers)), "messages came twice or out of order"


def a_cut_of_twenty_seconds_and_a_restart_close_nobody(cluster):
    agents = cluster.add("--data", "data", count=3)
    subscribers = [Subscriber(agent) for agent in agents[::2]]
    publishers = [Publisher(agent, name, [10, 900], 0.02) for name, agent in enumerate(agents[::2])]
    cluster.cut([agents[2]])
    time.sleep(20)
    cluster.cut([])
    for number in (signal.SIGTERM, signal.SIGKILL):
        time.sleep(2)
        agents[1].stop(number)
        subscribers.append(Subscriber(agents[1].start(join=agents[:1])))
    for publisher in publishers:
        publisher.stop()
    check(subscribers, publishers)
    assert [subscriber.is_closed for subscriber in subscribers] == [False, False, True, False]


def a_gap_closes_those_that_had_subscribed_before_it(cluster):
    first, second = cluster.add("--keep", "0", count=2)
    early, writer, bystander = second.subscriber("numbers"), first.client(), second.client()
    cluster.cut([second])
    until(lambda: first.request("info")["neighbours"] == 0 == second.request("info")["neighbours"])
    for _ in range(100):
        writer("PUBLISH", "other", bytes(100_000))
    until(lambda: first.request("counters")["broadcasts"] >= 100)
    time.sleep(3)
    late = second.subscriber("numbers")
    cluster.cut([])
    assert early.is_closed() and writer("PUBLISH", "numbers", "1") == 0 and late.read()[2] == b"1"
    assert bystander("PING") == "PONG" and second.counters()["closedForLoss"] == 1
    until(lambda: "1 Redis subscriber was closed, as a sign of loss" in second.output())


def an_agent_that_is_cut_off_says_so_and_hands_its_messages_over_afterwards(cluster):
    first, = cluster.add()
    strict, lenient = cluster.add("--redis-min-members", "3", "--redis-cut-off-after", "2s") + cluster.add()
    until(lambda: strict.client()("PING") == "PONG")
    there, here, client = first.subscriber("numbers"), strict.subscriber("numbers"), lenient.client()
    cluster.cut([lenient])
    assert here.is_closed() and strict.client()("PUBLISH", "numbers", "0").code == "CLUSTERDOWN"
    until(lambda: b"grapevine_cut_off:1" in client("INFO"))
    assert "grapevine_cut_off 1" in lenient.run("info", "--prometheus")
    assert not first.request("info")["cutOff"]
    assert client("PING") == "PONG" and client("PUBLISH", "numbers", "1") == 0
    lenient.process.terminate()
    time.sleep(4)
    cluster.cut([])
    assert there.read()[2] == b"1" and lenient.process.wait(120) == 0


def random_faults_lose_nothing_in_silence(cluster, seed=1, rounds=6):
    draw = random.Random(seed)
    agents = cluster.add("--data", "data", count=2) + cluster.add("--loss", "0.02")
    subscribers, publishers, present = [], [], {}

    def attend(agent):
        lengths = draw.choices([0, 100, 1_500, 30_000, 300_000], [4, 4, 2, 1, 0.3], k=20)
        subscribers.append(Subscriber(agent))
        publishers.append(Publisher(agent, len(publishers), lengths, draw.choice([0.003, 0.05])))
        present.setdefault(agent, []).append(publishers[-1])

    for agent in agents:
        attend(agent)
    for _ in range(rounds):
        time.sleep(draw.uniform(0.5, 4))
        agent, seconds = draw.choice(agents), draw.choice([0.3, 2, 8])
        fault = draw.choice(["cut", "pause", signal.SIGKILL, signal.SIGTERM])
        if fault == "cut":
            cluster.cut([agent])
            time.sleep(seconds)
            cluster.cut([])
        elif fault == "pause":
            with agent.paused():
                time.sleep(seconds)
        else:
            agent.stop(fault)
            for publisher in present.pop(agent):
                publisher.may_lose = fault == signal.SIGKILL or "NotHandedOver" in agent.output()
            time.sleep(seconds)
            attend(agent.start(join=[other for other in agents if other != agent][:1]))
        subscribers.extend(Subscriber(other) for other in agents if draw.random() < 0.5)
    for publisher in publishers:
        publisher.stop()
    check(subscribers, publishers)
    assert sum(len(numbers) for one in subscribers for numbers in one.numbers.values()) > 100
    print(f"seed {seed}: {sum(one.is_closed for one in subscribers)} of {len(subscribers)} were closed")


def a_published_message_follows_the_broadcasts_that_its_agent_has_confirmed(cluster):
    cluster.add()
    agent = cluster.agents[0]
    subscriber, publisher = agent.subscriber("news"), agent.client()
    sys.path.append(str(ROOT / "Python"))
    with importlib.import_module("grapevine").connect(agent.control, timeout=60) as node:
        for _ in range(60):
            node.broadcast("news", *[b"x" * 1000] * 100, order="causal", timeout=60)
            publisher("PUBLISH", "news", "last")
            assert [subscriber.read()[2] for _ in range(101)][-1] == b"last"
