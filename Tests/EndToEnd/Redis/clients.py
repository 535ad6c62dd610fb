"""Unmodified clients at several agents, and the limits of one."""

import os
import re
import resource
import signal
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import redis

from Bed import until
from Bed.resp import Closed, encode
from replies import PASSWORD


def the_first_steps_of_the_manual_work(cluster):
    page = (Path(__file__).parents[3] / "Docs/redis.md").read_text()
    start, publish = page.split("```\n")[1:4:2]
    ports = {}
    for port in ("7946", "7947", "6379", "6380"):
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            ports[port] = str(probe.getsockname()[1])

    def follow(block):
        # People type more slowly than agents start.
        wait = "until redis-cli -p 6380 ping; do sleep 0.1; done >/dev/null 2>&1; redis-cli"
        text = re.sub("|".join(ports), lambda found: ports[found[0]], block.replace("redis-cli", wait))
        return subprocess.Popen(
            ["bash", "-c", text], stdout=subprocess.PIPE, text=True, start_new_session=True,
            env={**os.environ, "PATH": f"{Path(cluster.program).parent}:{os.environ['PATH']}"})

    shell = follow(start)
    cluster.callback(os.killpg, shell.pid, signal.SIGKILL)
    assert "subscribe\n" in shell.stdout and [shell.stdout.readline() for _ in range(2)] == ["chat\n", "1\n"]
    assert follow(publish).communicate()[0] == "0\n"
    assert [shell.stdout.readline() for _ in range(3)] == ["message\n", "chat\n", "hello\n"]


def redis_cli_and_the_commands_of_grapevine_share_topics(cluster):
    first, second = cluster.add(count=2)

    def cli(agent, *words):
        url = f"redis://{agent.redis}"
        return cluster.spawn("redis-cli", "-u", url, *words, stdout=subprocess.PIPE, text=True).stdout

    heard = cli(second, "subscribe", "orders")
    assert [heard.readline() for _ in range(3)] == ["subscribe\n", "orders\n", "1\n"]
    listeners = [socket.socket(socket.AF_UNIX) for _ in range(2)]
    for listener, agent in zip(listeners, (first, second)):
        listener.connect(agent.control)
        listener.sendall(b"listen topic=orders\n")
    listeners = [listener.makefile() for listener in listeners]
    assert all(listener.readline() for listener in listeners)
    assert cli(first, "publish", "orders", "from redis-cli").read() == "0\n"
    assert [heard.readline() for _ in range(3)][2] == "from redis-cli\n"
    assert all(any("from redis-cli" in line for line in listener) for listener in listeners)
    for agent in (first, second):
        agent.run("send", "--topic", "orders", "from send")
        assert [heard.readline() for _ in range(3)][2] == "from send\n"
    assert "Grapevine only publishes and subscribes" in cli(first, "incr", "n").read()
    assert f"{second.redis}: connections 1" in second.run("info")
    assert "grapevine_redis_subscriptions 1\n" in second.run("info", "--openmetrics")
    assert "grapevine_redis_published_total 1\n" in first.run("info", "--openmetrics")


def redis_py_gets_every_length_in_order_despite_loss(cluster):
    agents = cluster.add("--loss", "0.02", count=3)
    clients = [redis.from_url(f"redis://{agent.redis}", socket_timeout=120) for agent in agents]
    feeds = [client.pubsub() for client in clients]
    for feed in feeds:
        feed.psubscribe(b"\xff*")
        assert feed.get_message(timeout=60)["type"] == "psubscribe"
    lengths = [0, 1, 1_200, 70_000, 300_000, 5, 4_000_000, 5] + [100] * 3_000
    sent = [(b"\xff%d" % (index % 3), os.urandom(length)) for index, length in enumerate(lengths)]
    batch = clients[0].pipeline()
    for channel, payload in sent:
        batch.publish(channel, payload)
    assert batch.execute() == [1] * len(sent)
    for feed in feeds:
        got = [feed.get_message(timeout=120) for _ in sent]
        assert [(message["channel"], message["data"]) for message in got] == sent


def bursts_of_large_messages_pass_between_agents_with_little_memory(cluster):
    *senders, receiver = cluster.add("--memory", "64MiB", count=4)
    subscriber, lengths = receiver.subscriber("c"), [2_000_000, 20, 300_000] * 15

    def publish(agent):
        client = agent.client()
        return [client("PUBLISH", "c", f"{agent.name} {number} ".ljust(length))
                for number, length in enumerate(lengths)]

    with ThreadPoolExecutor(len(senders)) as pool:
        replies = pool.map(publish, senders)
        got = [subscriber.read()[2].decode().split() for _ in lengths * len(senders)]
        assert list(replies) == [[0] * len(lengths)] * len(senders)
    for agent in senders:
        assert [int(number) for name, number in got if name == agent.name] == list(range(len(lengths)))
    assert all(agent.peak_memory() < 64 << 20 for agent in cluster.agents)


def subscribers_are_counted_at_all_agents(cluster):
    agents = cluster.add(count=3)
    channels = [b"%03d" % index + b"c" * 200 for index in range(256)]
    kept = [agent.subscriber(*channels[:100 * index + 1]) for index, agent in enumerate(agents)]
    wanted = [item for index, channel in enumerate(channels)
              for item in (channel, (index < 1) + (index < 101) + (index < 201))]
    client = agents[0].client()
    # A busy machine may miss the second for the answers.
    until(lambda: client("PUBSUB", "NUMSUB", *channels) == wanted)
    removal = [cluster.program, "tags", "--agent", agents[1].control, "remove", "grapevine.redis"]
    assert "is set by --redis" in subprocess.run(removal, capture_output=True, text=True).stderr
    before = agents[0].counters()
    cluster.cut([agents[2]])
    count = encode("PUBSUB", "NUMSUB", channels[200], "new")
    client.socket.sendall(count + encode("PUBLISH", channels[0], "x"))
    assert kept[1].read()[2] == b"x" and client.read() == [channels[200], 1, b"new", 0] and client.read() == 1
    after = agents[0].counters()
    assert all(after[name] == before[name] + 1 for name in ("countsIncomplete", "countsRemembered"))


def any_channel_passes_between_agents_and_a_lost_large_message_closes_only_its_own(cluster):
    first, second = cluster.add() + cluster.add("--message-limit", "512KiB")
    channels = [b"", b"socket.io#/#" + b"r" * 250, "会".encode() * 2_000, b"grapevine.shard.news", b"reports"]
    client, readers = first.client(), [second.subscriber(channel) for channel in channels]
    until(lambda: client("PUBSUB", "NUMSUB", *channels)[1::2] == [1] * 5)
    while channels:
        for channel, reader in zip(channels, readers):
            assert client("PUBLISH", channel, "x") == 0 and reader.read() == [b"message", channel, b"x"]
        lost, reader = channels.pop(), readers.pop()
        assert client("PUBLISH", lost, bytes(600_000)) == 0 == client("PUBLISH", lost, "later")
        assert reader.file.read() == b""


def stalled_subscribers_of_both_kinds_of_sockets_stay_within_the_memory(cluster):
    for place in ("127.0.0.1:0", f"unix:{cluster.folder}/redis"):
        agent, = cluster.add("--memory", "24MiB", "--redis", place)
        stalled = [agent.subscriber(place) for _ in range(100)]
        reader, client, most = agent.subscriber(place), agent.client(), 0
        # More than fits once, since they share one copy.
        for _ in range(450):
            client("PUBLISH", place, bytes(10_000))
            assert len(reader.read()[2]) == 10_000
            most = max(most, unsent_bytes(agent))
        # Clients have 4 MiB.
        assert 0 < most <= 4 << 20 and agent.counters()["closedSlow"] >= 90, (most, agent.counters())
        for one in stalled:
            one.close()


def unsent_bytes(agent):
    """Returns what the system holds in the sending buffers of an agent's connections."""
    kind = "-x" if agent.redis.startswith("unix:") else "-t"
    lines = subprocess.check_output(["ss", "-Hnp", kind], text=True).splitlines()
    own = [line.split() for line in lines if f"pid={agent.process.pid}," in line]
    return sum(int(fields[3 if kind == "-x" else 2]) for fields in own)


def a_password_guards_an_agent_and_costs_strangers_their_connection(cluster):
    secret = cluster.folder / "password"
    secret.touch(0o600)
    secret.write_bytes(b"\xef\xbb\xbf" + PASSWORD.encode() + b"\r\n")
    agent, = cluster.add("--redis", f"unix:{cluster.folder}/redis", "--redis-password", secret)
    silent, known = agent.client(), agent.client()
    assert known("PUBLISH", "a", "b").code == "NOAUTH" and known("AUTH", PASSWORD[:-1]).code == "WRONGPASS"
    assert known("AUTH", PASSWORD * 2).code == "WRONGPASS" and known("AUTH", PASSWORD) == "OK"
    for data in (b"*11\r\n", b"*2\r\n$4\r\nAUTH\r\n$600\r\n", b"a" * 1_100, encode("AUTH", "guess") * 17):
        stranger = agent.client()
        stranger.socket.sendall(data)
        assert stranger.is_closed()
    assert silent.is_closed() and known("PING") == "PONG"
    assert PASSWORD[:-1] not in agent.output()
    refused = subprocess.run(
        [cluster.program, "agent", "--check", "--redis", "0.0.0.0:6379"], capture_output=True, text=True)
    assert refused.returncode == 64 and "add --redis-password FILE" in refused.stderr


def a_thousand_clients_have_a_hundred_thousand_subscriptions(cluster):
    resource.setrlimit(resource.RLIMIT_NOFILE, (4_096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    first, second = cluster.add(count=2)
    clients = [second.client() for _ in range(1_000)]
    for index, client in enumerate(clients):
        client.send("SUBSCRIBE", "all", *(f"room/{index}/{number}" for number in range(49)))
        client.send("PSUBSCRIBE", *(f"user:*:{index}/{number}" for number in range(50)))
        assert [client.read()[2] for _ in range(100)] == list(range(1, 101))
    until(lambda: second.counters()["subscriptions"] == 100_000)
    writer = first.client()
    for index in range(len(clients)):
        writer.send("PUBLISH", f"room/{index}/7", index)
        writer.send("PUBLISH", f"user:x:{index}/7", index)
    writer.send("PUBLISH", "all", "a" * 100_000)
    for index, client in enumerate(clients):
        assert [client.read()[-1] for _ in range(3)] == [b"%d" % index] * 2 + [b"a" * 100_000]
        client.close()
    until(lambda: second.counters()["memoryBytes"] == 0)


def counters_include_what_a_client_has_seen(cluster):
    (agent,) = cluster.add()
    crowd = [agent.client() for _ in range(30)]
    assert all(member("PING") == "PONG" for member in crowd)
    for count in range(1, 21):
        invalid = agent.client()
        assert invalid("PING") == "PONG"
        # The agent finds all input at once, and still works for the others when it has closed the first.
        with agent.paused():
            invalid.socket.sendall(b"*1\r\n*1\r\n")
            for member in crowd:
                member.socket.sendall(b"PING\r\n" * 200)
        assert invalid.is_closed() and agent.counters()["closedInvalid"] == count
        assert all(member.read() == "PONG" for member in crowd for _ in range(200))


def input_past_each_limit_is_refused_in_an_agent_of_64_mib(cluster):
    resource.setrlimit(resource.RLIMIT_NOFILE, (4_096, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    agent, other = cluster.add("--memory", "64MiB", count=2)
    client, longest = agent.client(), agent.request("info")["redis"]["messageLimit"]
    for data in (b"*1\r\n*1\r\n", b"*131073\r\n", b"*1\r\n$-5\r\n", b"*" + b"9" * 30, b"a" * 70_000, b'"a\n',
                 b"GET / HTTP/1.1\r\n", b"POST / HTTP/1.1\r\nHost: x\r\n\r\nPUBLISH a b\r\n"):
        invalid = agent.client()
        invalid.socket.sendall(data)
        assert invalid.is_closed()
    for words in (["PUBLISH", "c" * 256, bytes(longest)], ["PSUBSCRIBE", "*" * 1_025],
                  ["PUBSUB", "NUMSUB", *range(257)]):
        assert client(*words).code == "ERR"
    # The error comes before the message, and the connection stays in step.
    client.socket.sendall(b"*3\r\n$7\r\nPUBLISH\r\n$1\r\na\r\n$%d\r\n" % (100 << 20))
    assert f"at most {longest} bytes" in client.read()
    client.socket.sendall(bytes(100 << 20) + b"\r\n")
    assert client("MULTI") == "OK" and client("PUBLISH", "a", bytes(longest)) == "QUEUED"
    assert client("PUBLISH", "a", bytes(longest)).code == "ERR" and client("EXEC").code == "EXECABORT"
    assert agent.counters()["published"] == 0

    stuck, reader = agent.subscriber("flood"), other.subscriber("flood")
    for _ in range(20):
        assert client("PUBLISH", "flood", bytes(longest)) in (0, 1) and len(reader.read()[2]) == longest
    assert stuck.is_closed() and agent.counters()["closedSlow"] == 1

    greedy, count = agent.client(), 0
    while isinstance(reply := greedy("SUBSCRIBE", *(f"{count}/{number}" for number in range(500))), list):
        count += 1 + len([greedy.read() for _ in range(499)])
    assert reply.code == "OOM" and count > 30_000
    greedy.close()
    until(lambda: agent.counters()["subscriptions"] == 0)

    crowd = []
    try:
        while not crowd or crowd[-1]("PING") == "PONG":
            crowd.append(agent.client())
    except (Closed, ConnectionError):
        pass
    assert len(crowd) > 2_500 and agent.counters()["connectionsRefused"] == 1
    # Many announce long messages and send only a part. Others are served.
    for member in crowd[:100]:
        member.socket.sendall(b"*3\r\n$7\r\nPUBLISH\r\n$1\r\na\r\n$%d\r\n" % longest + bytes(20_000))
    assert client("PING") == "PONG"
    until(lambda: agent.counters()["closedInvalid"] > 8)
    for member in crowd:
        member.close()
    until(lambda: agent.counters()["connections"] == 1)
    assert client("PUBLISH", "a", bytes(longest)) == 0
    assert agent.peak_memory() < 64 << 20, agent.peak_memory()
