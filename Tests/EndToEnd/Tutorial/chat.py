"""Follows Docs/chat-tutorial.md from its first block to its last."""

import re
import shutil
import time
import urllib.request

from reader import ROOT, TIMEOUT, Page, redis, until

EXAMPLES = ROOT / "Examples/socketio"


def check_excerpt(block, name):
    assert " ".join(block.split()) in " ".join((EXAMPLES / name).read_text().split()), f"{name} lacks {block}"


def fetch(url):
    try:
        handlers = urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor()
        return urllib.request.build_opener(*handlers).open(url, timeout=TIMEOUT).read()
    except OSError:
        return b""


def two_servers_share_a_chat(page, shell, ann, bob):
    shell.run(page.next("sh"))
    until(lambda: redis(6379, "ping") and redis(6380, "ping"), "both agents")
    members = page.next("sh")

    def are_alive():
        shell.type(members)
        output, _ = shell.status()
        return all(re.search(rf"\b{name}\b.*{page.quoted('alive')}", output) for name in ("one", "two"))

    until(are_alive, "both members")
    check_excerpt(page.next("python"), "server.py")
    shell.run(page.next("sh"))
    for client in ann, bob:
        client.type(page.next("sh"))
    for client in ann, bob:
        client.read(page.quoted("Connected.") + "\n")
    # A server subscribes when its first client connects, sooner than a person can type.
    until(lambda: redis(6379, "pubsub", "numsub", "socketio").endswith("\n2"), "both subscriptions")
    ann.type(page.quoted("hello") + "\n")
    bob.sees(page.next("text"))


def messages_arrive_after_a_pause(page, shell, ann, bob):
    pause, top = page.next("sh").splitlines(keepends=True)
    shell.type(page.quoted("grapevine info --agent 7946") + "\n")
    link, url = re.search(r"((http://\S+/)\?token=\w+)", shell.status()[0]).groups()
    shell.run(pause)
    shell.type(top)
    shell.read(rf"two\b[^\n]{{0,80}}{page.quoted('failed')}")
    until(lambda: b"<html" in fetch(link), "the web page")
    until(lambda: re.search(rb'"failed"\} 1\n', fetch(url + "metrics")), "the failure in the metrics")
    for line in "are you there?", "lunch at noon":
        ann.type(page.quoted(line) + "\n")
    shell.type(page.quoted("q"))
    assert shell.status()[1] == 0
    until(lambda: re.search(rb"redis_published\S* 3\n", fetch(url + "metrics")), "Ann's three messages")
    assert bob.unread() == ""
    shell.run(page.next("sh"))
    bob.sees(page.next("text"))
    bob.type("back\n")
    ann.sees("bob: back\n")


def follow(reader):
    page = Page("chat-tutorial.md")
    for name in "server.py", "client.py", "bot.mjs", "bot.go":
        shutil.copy(EXAMPLES / name, reader.folder)
    shell, ann, bob = (reader.terminal() for _ in range(3))
    start = time.monotonic()
    shell.run(page.next("sh"))
    yield "the wheel installs into an empty virtual environment"
    two_servers_share_a_chat(page, shell, ann, bob)
    yield f"two servers share a chat, {time.monotonic() - start:.0f} s after the first line"
    messages_arrive_after_a_pause(page, shell, ann, bob)
    yield "a paused agent is shown as failed, and delivers the missed messages afterwards"
    for name, language, file in ("node", "js", "bot.mjs"), ("go", "go", "bot.go"):
        check_excerpt(page.next(language), file)
        shell.type(page.next("sh"))
        for client in ann, bob:
            client.sees(page.quoted(f"{name}: hello") + "\n")
        ann.type(f"hello {name}\n")
        bob.sees(f"ann: hello {name}\n")
        shell.read(f"ann: hello {name}\n")
        shell.interrupt()
        yield f"{file} sends and receives"
    for client, name in (ann, "client.py"), (bob, "server.py"):
        client.interrupt()
        assert f"Usage: {name}" in client.run(f"! venv/bin/python {name}")
    shell.run(page.next("sh"))
    until(lambda: not re.search("Running|Stopped", shell.run("jobs")), "the end of all jobs")
    assert not page.blocks, f"these blocks have not run: {page.blocks}"
    yield "the last line ends all programs"
