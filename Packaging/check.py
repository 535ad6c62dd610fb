"""Installs the wheel into an empty virtual environment outside the checkout, and uses it as a newcomer would.

Usage: check.py WHEEL ARCHIVE

The programs get only that environment on their PATH, so they find no Swift. All traffic stays on loopback,
except that pip fetches setuptools.
"""
import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

# Chosen here: far beyond what a step takes on a busy machine.
TIMEOUT = 120
ROOT = Path(__file__).resolve().parents[1]


def require(claim: str, condition: Callable[[], object], seconds: float = TIMEOUT) -> None:
    """Waits for a condition, and exits without it."""
    end: float = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            sys.exit(f"Wheel: FAILED to show that {claim}.")
        time.sleep(0.1)
    print(f"Wheel: {claim}.", flush=True)


class Home:
    """A user's directory, with the wheel in a virtual environment."""

    def __init__(self, folder: Path, wheel: Path) -> None:
        self.folder: Path = folder
        self.programs: Path = folder / "venv/bin"
        self.variables: dict[str, str] = {
            "PATH": str(self.programs), "HOME": str(folder), "XDG_RUNTIME_DIR": str(folder)}
        self.run(sys.executable, "-m", "venv", "venv")
        self.run("pip", "install", "--no-index", str(wheel))

    def run(self, *words: str, text: str = "", check: bool = True) -> str:
        done: subprocess.CompletedProcess[str] = subprocess.run(
            words, cwd=self.folder, env=self.variables, input=text, capture_output=True, text=True,
            timeout=TIMEOUT)
        if check and done.returncode != 0:
            sys.exit(f"Wheel: FAILED to run {' '.join(words)}\n{done.stdout}{done.stderr}")
        return done.stdout

    @contextlib.contextmanager
    def start(self, name: str, *words: str) -> Iterator[Path]:
        """Runs a program until the end of the block, and returns the file of its output."""
        file: Path = self.folder / f"{name}.out"
        with file.open("wb") as output, subprocess.Popen(
                words, cwd=self.folder, env=self.variables, stdin=subprocess.DEVNULL, stdout=output
        ) as process:
            try:
                yield file
            finally:
                process.terminate()

    @contextlib.contextmanager
    def agent(self, name: str, *options: str) -> Iterator[dict[str, Any]]:
        """Runs a sealed agent, and returns the last of its first events of each kind."""
        words: list[str] = (
            f"grapevine agent --name {name} --data {name} --control {name}.sock --bind 127.0.0.1:0 "
            "--keys keys --compress --redis 127.0.0.1:0 --http 127.0.0.1:0 --json --no-deliveries").split()
        with self.start(name, *words, *options) as file:
            def events() -> dict[str, Any]:
                return {event["event"]: event for event in map(json.loads, file.read_text().split("\n")[:-1])}
            require(f"the agent {name} starts", lambda: "redis" in events())
            yield events()

    def ask(self, agent: str, *words: str, text: str = "", check: bool = True) -> str:
        return self.run("grapevine", *words, "--agent", f"{agent}.sock", text=text, check=check)


def check_files(home: Home, archive: Path) -> None:
    shutil.unpack_archive(archive, home.folder / "archive")
    unpacked: Path = next((home.folder / "archive").iterdir())
    licences: Path = next(home.folder.glob("venv/lib/*/site-packages/grapevine_agent-*/licenses"))
    pairs: list[tuple[Path, Path]] = [
        *((unpacked / "bin" / name, home.programs / name) for name in ("grapevine", "grapevine-web")),
        *((file, licences / file.name) for file in (unpacked / "licences").iterdir())]
    require("the archive has the same programs and licences", lambda: all(
        one.read_bytes() == other.read_bytes() and os.access(one, os.X_OK) == os.access(other, os.X_OK)
        for one, other in pairs), seconds=0)
    names: str = " ".join(file.name for file in licences.iterdir())
    parts: list[str] = "grapevine swift libstdc++ libsodium libsqlite3 libmicrohttpd LGPL-2.1".split()
    require("each part has its licence", lambda: all(part in names for part in parts), seconds=0)


def check_cluster(home: Home) -> None:
    client: str = shutil.which("redis-cli") or sys.exit("redis-cli is missing: apt-get install redis-tools")

    def redis(events: dict[str, Any]) -> list[str]:
        return [client, "-u", f"redis://{events['redis']['address']}"]

    def has_tuple() -> bool:
        return home.ask("two", "tuples", "get", "long", check=False) == value

    value: str = "compressible " * 2_000
    home.run("grapevine", "keygen", "keys")
    with home.agent("one") as one, home.agent("two", "--join", one["listening"]["address"]) as two:
        with home.start("heard", *redis(two), "subscribe", "chat") as heard:
            count: list[str] = [*redis(one), "pubsub", "numsub", "chat"]
            require("a subscriber is counted", lambda: "1" in home.run(*count))
            home.run(*redis(one), "publish", "chat", "hello")
            require("Redis clients talk through sealed agents", lambda: "hello" in heard.read_text())
        home.ask("one", "tuples", "put", "long", "-", text=value)
        require("a long tuple arrives", has_tuple)
        opener: urllib.request.OpenerDirector = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        require("the web page is served", lambda: b"<html" in opener.open(one["page"]["url"]).read())
    last: dict[str, Any] = json.loads((home.folder / "one.out").read_text().splitlines()[-1])
    require("the tuple was compressed", lambda: last["bytesAfterCompression"] > 0, seconds=0)
    with home.agent("two", "--join-timeout", "1"):
        require("the tuple is kept", has_tuple)


def check_python(home: Home) -> None:
    """Runs the manual's page from the wheel, and connects with the package alone, from a git URL."""
    page: str = str(ROOT / "Tests/Python/page.py")
    require("the page about Python runs", lambda: "passed" in home.run("python", "-B", page), seconds=0)
    # A repository of the present files: the checkout may have none, or changes that are not committed.
    source: Path = home.folder / "source"
    shutil.copytree(ROOT / "Python", source / "Python")
    shutil.copy(ROOT / "pyproject.toml", source)
    script: str = (
        "git init -q && git add . && git -c user.name=check -c user.email=check@localhost commit -qm check "
        '&& "$0" -m venv ../alone && ../alone/bin/pip install -q "git+file://$PWD"')
    subprocess.run(["sh", "-c", script, sys.executable], cwd=source, check=True, timeout=TIMEOUT)
    with home.agent("three"):
        program: str = "import grapevine; print(grapevine.connect('three.sock').members()[0].name)"
        name: str = home.run(str(home.folder / "alone/bin/python"), "-c", program)
        require("the package from a git URL connects", lambda: name == "three\n", seconds=0)


def main(wheel: Path, archive: Path) -> None:
    with tempfile.TemporaryDirectory(prefix="grapevine-wheel-", dir="/tmp") as folder:
        home = Home(Path(folder), wheel)
        check_files(home, archive)
        report: str = home.run("grapevine", "demo")
        require("the demo delivers every message", lambda: "Every message arrived" in report, seconds=0)
        check_cluster(home)
        check_python(home)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
