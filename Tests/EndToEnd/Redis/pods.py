"""Five agents with the options of Kubernetes/sidecar.yaml, in a network namespace of their own."""

import os
import re
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from Bed import ROOT, Host, run, until
from Bed.resp import encode
from faults import Publisher, Subscriber, check

# About 200 KB/s, a third of it in large messages.
LENGTHS, PAUSE = [20, 200, 900, 2_000, 10_000] * 40 + [300_000], 0.02


def sidecars(cluster):
    cluster.host = Host(cluster)
    cluster.host.configure("link set lo mtu 1500")
    cluster.enter_context(cluster.host.entered())
    # The bounds are times, so other programs of this machine must not take the processors.
    os.nice(-20)
    manifest = (ROOT / "Kubernetes/sidecar.yaml").read_text()
    own = ("--bind=", "--name=", "--join=", "--keys=", "--control=", "--redis=", "--http=", "--metrics-only")
    options = [word for word in re.findall(r"(?m)^ +- (--\S+)$", manifest) if not word.startswith(own)]
    keys = cluster.folder / "keys"
    run(cluster.program, "keygen", keys)
    memory = re.search(r"memory: (\w+)", manifest)[1]
    return cluster.add(*options, "--keys", keys, "--memory", memory, count=5)


def slow(cluster, pod, seconds):
    cluster.host.drop(f"udp dport {pod.address.split(':')[1]} limit rate over 50 kbytes/second")
    time.sleep(seconds)
    cluster.host.drop(None)


def running(time_on, time_off):
    """Returns a fault in which the agent runs for a time after each pause."""
    def fault(cluster, pod, seconds):
        for _ in range(max(1, round(seconds / (time_on + time_off)))):
            with pod.paused():
                time.sleep(min(seconds, time_off))
            time.sleep(time_on)
    return fault


def cut(cluster, pod, seconds):
    cluster.cut([pod])
    time.sleep(seconds)
    cluster.cut([])


def killed(cluster, pod, seconds):
    """Kills it when the others have the announcement of a large message, and a part of the content."""
    cluster.host.drop(f"udp sport {pod.address.split(':')[1]} limit rate over 2000 kbytes/second")
    assert pod.client()("PUBLISH", "reports", bytes(5_000_000)) == 0

    def all_wait():
        return all(other.request("info")["waiting"]["largeMessages"] > 0 for other in cluster.agents[:-1])

    time.sleep(0.3)
    # After a cut, all may list the pod as alive a second before it has a neighbour again.
    until(all_wait)
    pod.stop(signal.SIGKILL)
    time.sleep(seconds)
    assert all_wait()


def a_bad_pod_hurts_only_itself(cluster, seconds=12):
    *healthy, sick = agents = sidecars(cluster)
    subscribers = [Subscriber(agent) for agent in agents]
    publishers = [Publisher(agent, name, LENGTHS, PAUSE) for name, agent in enumerate(healthy[:2])]
    publishers += [Publisher(agent, 2 + name, LENGTHS[:5], 0.1) for name, agent in enumerate(agents[2:])]
    publishers[-1].may_lose = True
    faults = {"slow": slow, "stuttering": running(0.01, 1.5), "paused": running(0, 1_000),
              "starved": running(0.001, 0.1), "cut off": cut, "killed": killed}
    for name, fault in faults.items():
        start = time.monotonic()
        fault(cluster, sick, seconds)
        # Each fault begins with a pod that senders wait for.
        if fault != killed:
            until(lambda: all(info["counts"]["alive"] == 5 and info["slowMembers"] == 0
                              for info in (one.request("info") for one in agents)))
        waits = [wait for one in publishers[:-1] for wait in one.waits() if wait[1] > start]
        longest = max(answered - sent for sent, answered in waits)
        later = max(answered - max(sent, start + 5) for sent, answered in waits)
        print(f"{name}: a publisher waited {longest:.2f} s, and {later:.2f} s after 5 s", flush=True)
        assert longest < 3 and later < 0.5
    for publisher in publishers:
        publisher.stop()
    check(subscribers, publishers)
    assert [subscriber.is_closed for subscriber in subscribers] == [False] * 4 + [True]


def floods_among_healthy_pods_close_nobody(cluster, seconds=4):
    agents = sidecars(cluster)
    subscribers = [Subscriber(agent) for agent in agents]

    def flood(agent, lengths):
        client, end = agent.client(), time.monotonic() + seconds
        batch = b"".join(encode("PUBLISH", "flood", bytes(length)) for length in lengths)
        while time.monotonic() < end:
            client.socket.sendall(batch)
            assert client.file.read(4 * len(lengths)) == b":0\r\n" * len(lengths)
        assert client("PUBLISH", "numbers", b"%d %d" % (agents.index(agent), end * 1_000)) == 1

    due = 0
    for senders in (agents[:1], agents):
        for lengths in ([64] * 1_000, [64, 1_000, 20_000] * 20 + [300_000]):
            with ThreadPoolExecutor() as pool:
                list(pool.map(flood, senders, [lengths] * 5))
            due += len(senders)
            until(lambda due=due: all(
                one.is_closed or sum(map(len, one.numbers.values())) == due for one in subscribers))
    assert not any(subscriber.is_closed for subscriber in subscribers)
    print("left behind:", sum("left behind" in agent.output() for agent in agents))
