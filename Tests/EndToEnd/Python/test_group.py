"""`--admit-group`, with clients that run as other users."""

import json
import os
import re
import shutil
import socket
import subprocess

import pytest
from agents import PATIENCE, PythonBed, host
from Bed import ROOT

import grapevine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as other users")
AGENT, CLIENT, GROUP = 61001, 61002, 61003


def connected(path, groups):
    """The agent sees the user that has connected."""
    connection, own = socket.socket(socket.AF_UNIX), os.getgroups()
    os.setgroups(groups)
    os.setegid(CLIENT)
    os.seteuid(CLIENT)
    try:
        connection.connect(path)
    except OSError:
        connection.close()
        raise
    finally:
        os.seteuid(0)
        os.setegid(0)
        os.setgroups(own)
    return connection


def test_the_group_may_send_only_the_requests_that_the_manual_lists(bed):
    bed.home.chmod(0o755)
    agent = bed.agent("--admit-group", str(GROUP))
    page = (ROOT / "Docs/security.md").read_text()
    listed: str = re.search(r"The group may send(.*?)All other requests", page, re.S)[1]
    allowed = set(re.findall(r"`(.*?)`", listed))
    usages = agent.ask("nonsense")[0]["error"].split("allowed are ")[1]
    names = {usage.split()[0] for usage in usages.split(", ")}
    assert allowed < names and {"leave", "keys", "tuple-backup"} <= names - allowed
    for name in names:
        for start in b"", b"keep-open\n":
            with connected(agent.path, [GROUP]) as connection, connection.makefile("rb") as lines:
                connection.sendall(start + name.encode() + b" x" * (name == "question") + b"\n")
                line = json.loads([lines.readline() for _ in range(1 + bool(start))][-1])
            assert (line.get("reason") != "notPermitted") == (name in allowed), name
    assert "process" in agent.ask("info")[-1]
    with pytest.raises(PermissionError):
        connected(agent.path, [])


@pytest.mark.parametrize("mode, is_trusted", [(0o755, True), (0o2777, True), (0o777, False)])
def test_clients_trust_another_users_agent_only_where_no_stranger_can_replace_it(bed, mode, is_trusted):
    program = shutil.copy(bed.program, bed.home / "copy")
    os.chown(bed.home, 0, GROUP)
    bed.home.chmod(0o775)
    agent = bed.agent(
        "--admit-group", str(GROUP), program=program, user=AGENT, group=AGENT, extra_groups=[GROUP])
    bed.home.chmod(mode)
    done = subprocess.run(
        [program, "tuples", "put", "k", "v", "--agent", agent.path], cwd="/", user=CLIENT, group=CLIENT,
        extra_groups=[GROUP], capture_output=True, text=True)
    assert (done.returncode == 0) == is_trusted, done.stderr
    if is_trusted:
        grapevine.connect(agent.path).close()
    else:
        with pytest.raises(grapevine.Error, match="another user"):
            grapevine.connect(agent.path)


@pytest.mark.parametrize("options, text", [
    (["--admit-group", "no such group", "--control", "c"], "there is no group"),
    (["--admit-group", "0"], "add --control PATH"),
    (["--admit-group", "0", "--control", "c"], "must be in that group"),
])
def test_a_group_that_cannot_be_admitted_ends_the_agent(bed, options, text):
    program = shutil.copy(bed.program, bed.home / "copy")
    os.chown(bed.home, AGENT, AGENT)
    done = subprocess.run(
        [program, "agent", "--bind", "127.0.0.1:0", *options], cwd=bed.home, user=AGENT, group=AGENT,
        extra_groups=[], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=90)
    assert done.returncode != 0 and text in done.stderr


@pytest.mark.parametrize("port", [0, 7946])
def test_a_fork_that_changes_its_user_reaches_a_started_agent(bed: PythonBed, port: int) -> None:
    for folder in bed.home, bed.home / "tmp":
        folder.chmod(0o755)
    program = bed.python(f"""
        options = dict(bind="{host()}:{port}", admit_group={GROUP})
        with grapevine.start(**options) as first, grapevine.start(**options) as node:
            assert (first.path == node.path) == bool({port})
            if not (child := os.fork()):
                os.setgid({GROUP})
                os.setuid({CLIENT})
                node.put("k", "on", ephemeral=True)
                node._inner._link.reset()
                while grapevine.finish(node._inner._keeper._check()):
                    time.sleep(0.01)
                sys.exit()
            assert os.waitpid(child, 0)[1] == 0
        """)
    assert program.wait(PATIENCE) == 0
