"""The package and `tuples hold` beside the previous release, whose agent `make upgrade` names."""

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from agents import PATIENCE, PythonBed, host, once_served, until
from Bed import ROOT, Agent
from deploys import Worker, check_tuples, freeze
from holders import KINDS, Holder, is_written_by
from test_sharing import info

import grapevine
from grapevine._seat import Seat

RECORDED: Path = ROOT / "Tests/Released"
# The folder with `Bed` and `Python` in the previous release. After 0.9.0, it is Tests/EndToEnd.
SUITES: str = "Tests"
# A release's own tests are the programs that were written for its package.
SAMPLES: list[str] = ["test_pages.py::test_the_samples_of_python_run"]
PROGRAMS: list[str] = ["test_calls.py", "test_asyncio.py", "test_restarts.py", "test_sharing.py", *SAMPLES]
# These use private names, which a later package may change.
PRIVATE: list[str] = ["test_an_exception_of_a_signal_handler", "test_a_started_founder_returns"]


class Release(NamedTuple):
    program: Path

    def unpack(self, folder: Path) -> None:
        """Writes its package, the tests, and the pages with samples into a folder."""
        paths: list[str] = ["Python", f"{SUITES}/Bed", f"{SUITES}/Python", "Docs/python.md", "README.md"]
        archive: bytes = subprocess.check_output(
            ["git", "archive", self.program.parent.name, *paths], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)


@pytest.fixture
def release(request: pytest.FixtureRequest) -> Release:
    if not (program := request.config.getoption("released")):
        pytest.skip("--released is missing: run 'make upgrade'")
    return Release(Path(program).absolute())


def edit(file: Path, old: str, new: str) -> None:
    assert old in (text := file.read_text())
    file.write_text(text.replace(old, new))


def test_released_programs_work_with_either_package_and_either_agent(
    bed: PythonBed, release: Release
) -> None:
    runs: dict[Path, subprocess.Popen[str]] = {}
    # The old agent may be built without optimization, so it gets no bursts.
    for package, agent, tests in ("old", "new", PROGRAMS), ("new", "new", PROGRAMS), ("new", "old", SAMPLES):
        (tree := bed.home / f"{package}-package-{agent}-agent").mkdir()
        release.unpack(tree)
        # On a fixed port, the first agent of every test would wait for former members.
        edit(tree / SUITES / "Python/agents.py", "{host()}:7946", "{host()}:0")
        omitted: list[str] = ["test_the_package_has_the_agents_version"]
        if package == "new":
            shutil.rmtree(tree / "Python")
            (tree / "Python").symlink_to(ROOT / "Python")
            omitted += PRIVATE
            # The changelog's upgrade step for a program that accepts missing replies.
            calls: Path = tree / SUITES / "Python/test_calls.py"
            edit(calls, 'ask("expired", ', 'ask("expired", partial=True, ')
        with (tree / "log").open("w") as log:
            # Its pytest.ini and conftest.py choose the package of that tree.
            runs[tree] = bed.spawn(
                sys.executable, "-m", "pytest", "-qx", *tests, "-k", f"not ({' or '.join(omitted)})",
                f"--grapevine={bed.program if agent == 'new' else release.program}",
                cwd=tree / SUITES / "Python", stdout=log, stderr=log)
    failed: list[Path] = [tree for tree, run in runs.items() if run.wait(10 * PATIENCE) != 0]
    assert not failed, "".join(f"\n{tree.name}:\n{(tree / 'log').read_text()}" for tree in failed)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])
def test_a_running_hold_and_a_running_program_continue_through_an_upgrade_of_their_agent(
    bed: PythonBed, release: Release, number: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    release.unpack(bed.home)
    monkeypatch.setenv("PYTHONPATH", str(bed.home / "Python"))
    witness: Agent = bed.agent()
    agent: Agent = Agent(bed, "upgraded", "--no-deliveries", "--data=data", "--join", witness.address)
    agent.options += ["--name", agent.name, "--bind", f"{host()}:7946"]
    # The default socket: a running client does not search for it again.
    agent.control = str(bed.home / "run/grapevine/7946.sock")

    def start(program: Path | str) -> str:
        """Starts the agent, and returns its run."""
        agent.process = bed.spawn(program, "agent", *agent.options)
        until(agent.is_ready)
        return agent.ask("health")[0]["member"]

    def versions() -> list[str]:
        return [line["version"] for line in witness.ask("tuple-list") if "key" in line]

    start(release.program)
    hold: subprocess.Popen[str] = bed.spawn(
        release.program, "tuples", "hold", "--agent", agent.control, "web/1", "up", "--",
        "sh", "-c", ": >held; exec sleep 600")
    worker: subprocess.Popen[str] = bed.python("""
        node = grapevine.connect(sys.argv[1], timeout=None)
        node.put("web/2", grapevine.__file__, ephemeral=True, timeout=None)
        flags = node.mirror("flags/", timeout=None)
        open("mirrored", "w").close()
        while flags.get("stop") != b"yes":
            time.sleep(0.02)
        """, agent.control)
    held: dict[str, str] = {"web/1": "up", "web/2": str(bed.home / "Python/grapevine/__init__.py")}
    until(lambda: witness.tuples() == held)
    until(lambda: all((bed.home / name).exists() for name in ("held", "mirrored")), "both are confirmed")

    agent.stop(number)
    run: str = start(bed.program)
    until(lambda: [version.partition("@")[2] for version in versions()] == [run, run])
    written: list[str] = versions()
    assert witness.tuples() == held

    witness.ask("tuple-put flags/stop 3", b"yes")
    assert worker.wait(PATIENCE) == 0
    until(lambda: witness.tuples() == {"flags/stop": "yes", "web/1": "up"})
    # `hold` would have written again after any line that it had not asked for.
    assert witness.ask("tuple-get web/1")[0]["version"] in written
    hold.kill()
    until(lambda: witness.tuples() == {"flags/stop": "yes"})


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])
def test_new_holders_continue_through_a_restart_and_an_upgrade_of_a_released_agent(
    bed: PythonBed, release: Release, number: int
) -> None:
    witness, agent = bed.agent(), bed.agent(program=release.program)
    kept: list[Holder] = [Holder(bed, agent, kind, kind) for kind in KINDS]
    replaced: list[Holder] = [Holder(bed, agent, kind, f"other/{kind}") for kind in KINDS]
    for holder in replaced:
        version: str = agent.request(f"tuple-put {holder.key} 2", b"up")["version"]
        # The agent has no data directory, so a kill loses a write that no other member has received.
        until(lambda: witness.ask(f"tuple-get {holder.key}")[0].get("version") == version)
    for program in str(release.program), bed.program:
        agent.stop(number)
        agent.program = program
        agent.start()
        until(lambda: is_written_by(agent, *KINDS) and all(each.has_ended("replaced") for each in replaced))
    for holder in kept:
        agent.request(f"tuple-remove {holder.key}")
        until(lambda: holder.has_ended("removed"))
    until(lambda: witness.tuples() == {holder.key: "up" for holder in replaced})


def test_start_writes_the_record_that_released_packages_compare(bed: PythonBed) -> None:
    recorded = json.loads((RECORDED / "733b0f04/start.json").read_text())
    with grapevine.start(
        bind="127.77.0.26:7946", tag={"größe": "groß"}, topic=["a", "b"], compress=True
    ) as node:
        written = json.loads(Path(node.path).with_suffix(".json").read_text())
        settings: str = Path(node.path).with_suffix(".conf").read_text()
    assert written["options"] == recorded["options"] and written.keys() >= recorded.keys()
    settings = settings.replace(written["program"], recorded["program"])
    assert settings == (RECORDED / "733b0f04/start.conf").read_text()


@pytest.mark.parametrize("order", [("old", "new"), ("new", "old")], ids="-then-".join)
def test_a_released_package_and_this_one_share_an_agent(
    bed: PythonBed, release: Release, order: tuple[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    release.unpack(bed.home)
    address: str = f"{host()}:7946"
    programs: list[subprocess.Popen[str]] = []
    paths: set[str] = set()
    for age in order:
        tree, agent = (bed.home, release.program) if age == "old" else (ROOT, bed.program)
        monkeypatch.setenv("PYTHONPATH", str(tree / "Python"))
        programs.append(bed.python("""
            with grapevine.start(program=sys.argv[1], bind=sys.argv[2], tag={"a": "b"}, timeout=None) as node:
                node.put(grapevine.__file__, "", ephemeral=True)
                print(node.path)
                input()
            """, str(agent), address))
        paths.add(programs[-1].stdout.readline().strip())
    path, = paths
    with grapevine.connect(path) as node:
        for count, program in zip((2, 1), programs):
            until(lambda: len(node.entries()) == count)
            program.communicate("\n", PATIENCE)
            assert program.returncode == 0
    until(lambda: not Path(path).exists())


def unpacked(bed: PythonBed, release: Release) -> Path:
    (tree := bed.home / "released").mkdir()
    release.unpack(tree)
    return tree


@pytest.mark.parametrize("data", [None, "data"])
def test_a_deploy_upgrades_the_agent_of_a_released_package_which_then_restarts_the_new_agent(
    bed: PythonBed, release: Release, data: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(bed.home)
    # A restart right after the upgrade first tries the relay, which has left.
    options: dict[str, Any] = {"bind": f"{host()}:7946", "data": data, "join_timeout": "3s"}
    old = Worker(bed, unpacked(bed, release), program=release.program, tag="v=1", **options)

    def is_current() -> bool:
        status: dict[str, Any] = info(old.path)
        return (status.get("version"), status.get("tags")) == (grapevine.__version__, {"v": "2"})

    new = [bed.python("""
        with grapevine.start(**eval(sys.argv[1]), tag="v=2", timeout=None) as node:
            print(node.get("flag"))
            input()
        """, repr(options)) for _ in range(3)]
    assert [program.stdout.readline() for program in new] == ["b'on'\n"] * 3 and is_current()
    with grapevine.connect(old.path) as node:
        check_tuples(node, old)
    assert old.report()["losses"].count("disconnected") == 1
    # Only the released package can restart the agent.
    freeze(new, old.path)
    os.kill(killed := info(old.path)["process"], signal.SIGKILL)
    until(once_served(lambda: info(old.path).get("process", killed) != killed and is_current()))
    for program in new:
        program.send_signal(signal.SIGCONT)
    until(once_served(lambda: info(old.path).get("ready")))
    old.stop()
    for program in new:
        program.communicate("\n", PATIENCE)
    until(lambda: not Path(old.path).exists())


@pytest.mark.parametrize("more", [{"data": "data"}, {"topic": "news"}], ids=["data", "topic"])
def test_a_released_worker_receives_the_messages_of_an_upgrade(
    bed: PythonBed, release: Release, more: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(bed.home)
    peer: Agent = bed.agent()
    options: dict[str, Any] = {"bind": f"{host()}:7946", "join": peer.address, **more}
    old = Worker(bed, unpacked(bed, release), program=release.program, **options)
    sender = bed.python("""
        import select
        with grapevine.connect(sys.argv[1]) as node:
            count = 0
            while not select.select([0], [], [], 0.01)[0]:
                node.broadcast("news", str(count))
                count += 1
                if count == 50:
                    print("sending")
            print(count)
        """, peer.path)
    sender.stdout.readline()
    with grapevine.start(**options, timeout=None) as node:
        assert info(node.path)["version"] == grapevine.__version__
        count: int = int(sender.communicate("\n", PATIENCE)[0])
        check_tuples(node, old)
        until(lambda: sorted(old.report()["heard"]) == list(range(count)))


def test_only_a_higher_version_replaces_the_agent(bed: PythonBed, release: Release) -> None:
    address: str = f"{host()}:7946"
    old = Worker(bed, unpacked(bed, release), program=release.program, bind=address)
    with grapevine.start(program=release.program, bind=address, join=bed.agent().address) as node:
        until(lambda: len(node.members()) == 2)
        assert not old.report()["losses"]
        with grapevine.start(bind=address, timeout=None):
            agent: int = info(old.path)["process"]
            grapevine.start(program=release.program, bind=address, tag="v=1").close()
            status = info(old.path)
    assert status["process"] == agent and status["tags"] == {"v": "1"}
    assert status["version"] == grapevine.__version__


@pytest.mark.parametrize("commit", ["bedf0b7a", "733b0f04"])
def test_start_opens_the_files_of_a_released_package_whose_agent_has_died(
    bed: PythonBed, commit: str
) -> None:
    seat = Seat.at("127.77.0.26", 7946)
    for file in (RECORDED / commit).glob("start.*"):
        shutil.copy(file, seat.input.with_suffix(file.suffix))
    options: dict[str, Any] = {"bind": "127.77.0.26:7946", "tag": {"größe": "klein"}}
    with seat.lifeline():
        with pytest.raises(grapevine.Error, match="compress is set there"):
            grapevine.start(**options)
        with grapevine.start(**options, compress=True, timeout=PATIENCE) as node:
            assert node.members()[0].tags == {"größe": "klein"}


def test_a_running_health_check_continues_through_an_upgrade_of_its_agent(
    bed: PythonBed, release: Release
) -> None:
    witness, agent = bed.agent(), bed.agent(program=release.program)
    (healthy := bed.home / "healthy").touch()
    bed.spawn(
        release.program, "tuples", "hold", "--agent", agent.path, "web/1", "up",
        "--check", f"test -e {healthy}", "--interval", "100ms", "--timeout", "30s")
    until(lambda: witness.tuples() == {"web/1": "up"})
    agent.stop()
    agent.program = bed.program
    agent.start()
    until(lambda: is_written_by(agent, "web/1"))
    healthy.unlink()
    until(lambda: witness.tuples() == {})
