"""Installs the wheel into an empty virtual environment outside the checkout, and uses it as a newcomer would.

Usage: PYTHONPATH=Tests/EndToEnd check.py WHEEL ARCHIVE

The programs get only that environment on their PATH, so they find no Swift. All traffic stays on loopback,
except that pip fetches setuptools.
"""
import contextlib
import os
import shutil
import sys
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

from Bed import ROOT, TIMEOUT, Agent, Bed, run, until


def require(claim: str, condition: Callable[[], object], seconds: float = TIMEOUT) -> None:
    until(condition, claim, seconds, step=0.1)
    print(f"Wheel: {claim}.", flush=True)


class Home:
    """A user's directory, with the wheel in a virtual environment."""

    def __init__(self, bed: Bed, wheel: Path) -> None:
        self.bed: Bed = bed
        self.folder: Path = bed.folder
        self.programs: Path = self.folder / "venv/bin"
        self.variables: dict[str, str] = {
            "PATH": str(self.programs), "HOME": str(self.folder), "XDG_RUNTIME_DIR": str(self.folder)}
        self.run(sys.executable, "-m", "venv", "venv")
        self.run("pip", "install", "--no-index", str(wheel))

    def run(self, *words: str, **variables: str) -> str:
        return run(*words, cwd=self.folder, env=self.variables | variables)

    @contextlib.contextmanager
    def agent(self, name: str, *options: str) -> Iterator[Agent]:
        """Runs a sealed agent until the end of the block."""
        words: str = "--data data --compress --redis 127.0.0.1:0 --http 127.0.0.1:0 --no-deliveries"
        agent: Agent = self.bed.agent(name, program=self.programs / "grapevine", env=self.variables)
        agent.start("--keys", self.folder / "keys", *words.split(), *options)
        require(f"the agent {name} starts", lambda: agent.events("redis"))
        yield agent
        agent.stop()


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

    def redis(agent: Agent) -> list[str]:
        return [client, "-u", f"redis://{agent.await_event('redis')['address']}"]

    def has_tuple() -> bool:
        return two.run("tuples", "get", "long", check=False, env=home.variables) == value

    value: str = "compressible " * 2_000
    home.run("grapevine", "keygen", "keys")
    with home.agent("one") as one, home.agent("two", "--join", one.address) as two:
        with (heard := home.folder / "heard").open("w") as output:
            home.bed.spawn(*redis(two), "subscribe", "chat", stdout=output, stderr=output, env=home.variables)
        require("a subscriber is counted", lambda: "1" in home.run(*redis(one), "pubsub", "numsub", "chat"))
        home.run(*redis(one), "publish", "chat", "hello")
        require("Redis clients talk through sealed agents", lambda: "hello" in heard.read_text())
        one.run("tuples", "put", "long", "-", input=value, env=home.variables)
        require("a long tuple arrives", has_tuple)
        opener: urllib.request.OpenerDirector = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        one.await_event("page")
        url: str = one.ask("info")[-1]["page"]
        require("the web page is served", lambda: b"<html" in opener.open(url).read())
    compressed: int = one.events("counters")[-1]["bytesAfterCompression"]
    require("the tuple was compressed", lambda: compressed > 0, seconds=0)
    with home.agent("two", "--join-timeout", "1") as two:
        require("the tuple is kept", has_tuple)


def check_python(home: Home) -> None:
    """Runs the manual's page from the wheel, and connects with the package alone, from a git URL."""
    suites: Path = ROOT / "Tests/EndToEnd"
    page: str = home.run("python", "-B", str(suites / "Python/page.py"), PYTHONPATH=str(suites))
    require("the page about Python runs", lambda: "passed" in page, seconds=0)
    # A repository of the present files: the checkout may have none, or changes that are not committed.
    source: Path = home.folder / "source"
    shutil.copytree(ROOT / "Python", source / "Python")
    shutil.copy(ROOT / "pyproject.toml", source)
    script: str = (
        "git init -q && git add . && git -c user.name=check -c user.email=check@localhost commit -qm check "
        '&& "$0" -m venv ../alone && ../alone/bin/pip install -q "git+file://$PWD"')
    run("sh", "-c", script, sys.executable, cwd=source)
    with home.agent("three"):
        program: str = "import grapevine; print(grapevine.connect('three/control').members()[0].name)"
        name: str = home.run(str(home.folder / "alone/bin/python"), "-c", program)
        require("the package from a git URL connects", lambda: name == "three\n", seconds=0)


def main(wheel: Path, archive: Path) -> None:
    with Bed() as bed:
        home = Home(bed, wheel)
        check_files(home, archive)
        report: str = home.run("grapevine", "demo")
        require("the demo delivers every message", lambda: "Every message arrived" in report, seconds=0)
        check_cluster(home)
        check_python(home)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve())
