"""Agents with `--redis`, and a real Redis, on loopback."""

import os
import subprocess
from pathlib import Path

from Bed import Agent, Bed
from Bed.resp import Client


class RedisAgent(Agent):
    def start(self, **settings):
        super().start(*["--redis", "127.0.0.1:0"] * ("--redis" not in self.options), **settings)
        self.redis = self.await_event("redis")["address"]
        return self

    def client(self, **options):
        return Client(self.redis, **options)

    def subscriber(self, *channels):
        client = self.client()
        client.send("SUBSCRIBE", *channels)
        assert [client.read()[0] for _ in channels] == [b"subscribe"] * len(channels)
        return client

    def counters(self):
        return self.request("counters")["redis"]

    def peak_memory(self):
        """Without the pages of its files, which a control group can reclaim."""
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        peak, files = (int(status.split(name)[1].split()[0]) << 10 for name in ("VmHWM:", "RssFile:"))
        return peak - files


class Cluster(Bed):
    def add(self, *options, count=1):
        variables = {**os.environ, "GRAPEVINE_PLAYGROUND": "1"}
        for _ in range(count):
            contacts = self.agents[:1]
            RedisAgent(self, f"agent-{len(self.agents)}", *options, env=variables).start(join=contacts)
        self.await_members()
        return self.agents[-count:]

    def cut(self, apart):
        """Cuts some agents off from the others, without root; none heals the cut."""
        for agent in self.agents:
            others = [other.address for other in self.agents if (other in apart) != (agent in apart)]
            agent.request(" ".join(["deaf", *others]))

    def redis(self, *options):
        """Starts a Redis, and returns its address. Debian's redis-server is a link to this program."""
        path = self.folder / "redis.sock"
        server = self.spawn(
            "redis-server", "--port", "0", "--unixsocket", path, "--save", "", *options,
            executable="/usr/bin/redis-check-rdb", stdout=subprocess.PIPE, text=True)
        assert any("ready to accept" in line.lower() for line in server.stdout)
        return f"unix:{path}"
