"""Commands at an agent that has as many tuples as the manifests' memory allows."""

import hashlib
import json
import os
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

from Bed import Agent, Bed
from machines import until
from pages import agent_container


class Skipped(Exception):
    """The machine cannot run a test."""


@contextmanager
def control_group(manifest="statefulset.yaml"):
    """A group with a manifest's limit below this process's own (cgroups(7))."""
    limit = int(agent_container(manifest)["resources"]["limits"]["memory"].removesuffix("Mi")) << 20
    own = {
        line.split(":")[1]: line.split(":")[2] for line in Path("/proc/self/cgroup").read_text().splitlines()
    }
    is_first = "memory" in own
    group = (
        Path("/sys/fs/cgroup" + ("/memory" + own["memory"] if is_first else own[""]))
        / f"grapevine-{os.getpid()}"
    )
    try:
        group.mkdir()
    except OSError as error:
        raise Skipped(f"no control group can be made: {error}") from error
    try:
        if not (file := group / ("memory.limit_in_bytes" if is_first else "memory.max")).exists():
            raise Skipped("this process's control group does not pass the memory controller on")
        file.write_text(str(limit))
        if (swap := group / ("memory.swappiness" if is_first else "memory.swap.max")).exists():
            swap.write_text("0")
        yield group
    finally:
        # An agent's metrics server exits a moment after the agent.
        until(lambda: not (group / "cgroup.procs").read_text(), "the group is empty")
        group.rmdir()


class LimitedAgent(Agent):
    """An agent in a control group and a network of its own. As in a pod, its commands share the group."""

    def __init__(self, bed, group, has_store):
        super().__init__(
            bed, "agent", "--insecure", "--log-level", "error", "--http", "0.0.0.0:7980", "--metrics-only",
            *["--data", "data"] * has_store, address="0.0.0.0:7946", stdout=subprocess.DEVNULL)
        self.enter = ["sh", "-c", f'echo $$ >{group}/cgroup.procs && exec "$@"', "sh"]
        self.wrapper = [*self.enter, "unshare", "--net"]

    def command(self, *words, **streams):
        return self.bed.spawn(
            *self.enter, self.program, *words, "--agent", self.control,
            **{"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, **streams},
        )

    def attempt(self, *words, **streams):
        process = self.command(*words, **streams)
        output = process.communicate(timeout=600)[0]
        return process.returncode, output

    def put(self, key, value):
        return "version" in self.ask(f"tuple-put {key} {len(value)} no-wait", value.encode())[0]


def value(key, length, generation):
    return (hashlib.sha256(f"{key} {generation}".encode()).hexdigest() * (length // 64 + 1))[:length]


def check_lines(lines, keys, length):
    """Checks that a list has every key once, with its value of either generation."""
    listed = []
    for line in map(json.loads, lines):
        if line.get("end"):
            assert listed == keys and line["count"] == len(keys)
            return
        assert line["value"] in (value(line["key"], length, 0), value(line["key"], length, 1))
        listed.append(line["key"])
    raise AssertionError("the list has no end")


def check_list(agent, keys, length):
    process = agent.command("tuples", "list", "--json", stderr=None)
    check_lines(process.stdout, keys, length)
    assert process.wait() == 0


def check_watch(watch, keys, length):
    """Reads the present tuples, and then changes until every key has its restored value."""
    stale = set()

    def lines():
        for line in watch.stdout:
            if "key" in (entry := json.loads(line)):
                (stale.discard if entry["value"] == value(entry["key"], length, 0) else stale.add)(
                    entry["key"]
                )
            yield line

    check_lines(stream := lines(), keys, length)
    while stale:
        next(stream)


def check_backup(agent, file, keys, length):
    """A restore writes in order of the keys. So at any one moment, the restored keys precede the others."""
    with open(file, "wb") as output:
        assert agent.attempt("tuples", "backup", "-", stdout=output, stderr=None)[0] == 0
    with closing(sqlite3.connect(file)) as backup:
        generations = []
        for key, (name, saved) in zip(
            keys, backup.execute("SELECT key, value FROM tuples ORDER BY key"), strict=True
        ):
            assert name.decode() == key
            generations.append([value(key, length, 0), value(key, length, 1)].index(saved.decode()))
    assert generations == sorted(generations)


def check_restore(agent, file):
    with open(file, "rb") as source:
        code, output = agent.attempt("tuples", "restore", "-", stdin=source)
    assert code == 0, output


def survive(packages, length, has_store):
    with control_group() as group, Bed(packages.image / "rootfs/usr/bin/grapevine") as bed:
        agent, directory = LimitedAgent(bed, group, has_store), bed.folder
        until(agent.start().is_ready)
        keys, saved = [], f"{directory}/saved"
        while agent.put(key := f"service/{len(keys):06}", value(key, length, 0)):
            keys.append(key)
        assert agent.attempt("tuples", "backup", saved)[0] == 0
        assert all(agent.put(key, value(key, length, 1)) for key in keys)
        if has_store:
            until(lambda: agent.request("tuple-count")["store"]["pending"] == 0, "the disk has all")
        watches = [agent.command("tuples", "watch", "--json", stderr=None) for _ in range(3)]
        with ThreadPoolExecutor(12) as pool:
            calls = [pool.submit(check_watch, watch, keys, length) for watch in watches[:2]]
            for number in range(3):
                calls += [
                    pool.submit(check_list, agent, keys, length),
                    pool.submit(check_backup, agent, f"{directory}/{number}", keys, length),
                    pool.submit(check_restore, agent, saved),
                ]
            for call in calls[2:] + calls[:2]:
                if call.exception():
                    agent.process.kill()
                    call.result()
        # This one has not been read so far.
        check_watch(watches[2], keys, length)
        for watch in watches:
            watch.terminate()
        assert [watch.wait() for watch in watches] == [0, 0, 0] and agent.stop() == 0
        if has_store:
            until(agent.start().is_ready)
            assert int(agent.attempt("tuples", "count")[1]) == len(keys)
        return f"{len(keys)} tuples"


def test_a_full_agent_with_short_tuples_survives_three_of_each_command_at_once(packages):
    return survive(packages, 400, has_store=True)


def test_a_full_agent_with_long_tuples_survives_three_of_each_command_at_once(packages):
    return survive(packages, 60_000, has_store=True)


def test_a_full_agent_without_a_store_survives_three_of_each_command_at_once(packages):
    return survive(packages, 4_000, has_store=False)
