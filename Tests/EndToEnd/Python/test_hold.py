"""`grapevine tuples hold`."""

import signal
import subprocess

import pytest
from agents import PATIENCE, until


def hold(bed, agent, *command, **more):
    return bed.spawn(
        bed.program, "tuples", "hold", "--agent", agent.path, "web/1", "up", "--", *command, **more)


@pytest.mark.parametrize("command, code", [
    (["sh", "-c", "exit 7"], 7), (["sh", "-c", "kill -PIPE $$"], -signal.SIGPIPE), (["missing"], 127),
    (["/"], 126), (["perl", "-e", "exit(wait == -1 ? 0 : 1)"], 0),
])
def test_the_exit_code_is_the_commands(bed, command, code):
    agent = bed.agent()
    assert hold(bed, agent, *command).wait(PATIENCE) == code
    until(lambda: not agent.tuples())


def test_a_mistyped_command_leaves_the_tuple_of_a_running_one(bed):
    agent = bed.agent()
    hold(bed, agent, "sleep", "600")
    until(agent.tuples)
    before = agent.ask("tuple-get web/1")[0]["version"]
    for command, code in ("slep", 127), ("", 127), ("/etc/passwd", 126), ("/etc/passwd/x", 126), ("/", 126):
        assert hold(bed, agent, command).wait(PATIENCE) == code
    assert agent.ask("tuple-get web/1")[0]["version"] == before


def test_an_instance_stays_listed_when_a_second_start_fails(bed):
    agent = bed.agent()
    first = hold(bed, agent, "sleep", "600")
    until(agent.tuples)
    # The pipe ends with the process that holds the tuple.
    hold(bed, agent, "false", stderr=subprocess.PIPE).communicate(timeout=PATIENCE)
    assert all(agent.tuples() == {"web/1": "up"} for _ in range(20))
    first.kill()
    until(lambda: not agent.tuples())


def test_the_command_has_the_process_its_input_and_its_signals(bed):
    agent, script = bed.agent(), 'trap "echo term" TERM; echo $$ "$0"; while read -r line || :; do echo; done'
    program = hold(
        bed, agent, "sh", "-c", script, "a  $b", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert program.stdout.readline() == f"{program.pid} a  $b\n"
    program.terminate()
    assert program.stdout.readline() == "term\n" and agent.tuples() == {"web/1": "up"}
    program.kill()
    until(lambda: not agent.tuples())


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_the_tuple_returns_after_a_restart_unless_it_was_replaced(bed, number):
    first, second = bed.agent(), bed.agent()
    with (log := bed.home / "log").open("w") as errors:
        hold(bed, second, "sh", "-c", ": >started; exec sleep 600", stderr=errors)
    # Another member can have the tuple before `hold` has its confirmation.
    until(lambda: first.tuples() and (bed.home / "started").exists())
    second.stop(number)
    until(lambda: "not held" in log.read_text())
    second.start()
    until(lambda: "is written again" in log.read_text())
    run = second.ask("health")[0]["member"]
    until(lambda: run in first.ask("tuple-get web/1")[0].get("version", ""))
    first.ask("tuple-put web/1 2 ephemeral", b"up")
    second.stop(number)
    second.start()
    until(lambda: "another writer has replaced" in log.read_text())
    assert first.ask("health")[0]["member"] in second.ask("tuple-get web/1")[0]["version"]


def test_ignored_signals_stay_ignored(bed):
    script = 'trap "" PIPE; exec "$0" tuples hold --agent "$1" k v -- sh -c "kill -PIPE \\$\\$; exit 7"'
    assert bed.spawn("sh", "-c", script, bed.program, bed.agent().path).wait(PATIENCE) == 7


def test_the_command_does_not_run_without_its_tuple(bed):
    agent = bed.agent()
    agent.stop()
    assert hold(bed, agent, "touch", "ran").wait(PATIENCE) == 1 and not (bed.home / "ran").exists()
