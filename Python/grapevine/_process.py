"""One call's share in a started agent: it starts, restarts and ends the agent, in turn with other calls."""

import atexit
import contextlib
import os
import re
import shutil
import signal
import sysconfig
from collections.abc import Callable, Mapping
from io import FileIO
from pathlib import Path
from typing import Any

from . import _options
from ._blocking import BlockingRunner, finish
from ._child import Child
from ._clock import time
from ._connection import Connection
from ._link import PAUSE, Link, log
from ._plan import Plan, command_line
from ._protocol import Answer, Error, Line, Unavailable
from ._runner import Runner, deadline_after, wait_until
from ._search import is_living
from ._seat import Seat, namespace

# Seconds between two starts. Chosen here: an agent that cannot start costs little.
_START_INTERVAL: float = 1
# Seconds that an exiting program waits for its agent's handover. Chosen here: five times the agent's timeout.
_EXIT_TIMEOUT: float = 10
_UNSHARED: str = (
    ". If another process has started that agent, the two cannot share it, because they run as different "
    "users or differ in XDG_RUNTIME_DIR or /tmp, as under systemd's PrivateTmp=true: run the agent as a "
    "service, and use connect")


async def ask_once(runner: Runner, path: str, request: bytes, deadline: float) -> Answer:
    """Sends a request on a new connection, also to an agent that is not ready."""
    with contextlib.closing(Connection(runner, path)) as connection:
        return (await connection.ask([request], deadline))[0]


class AgentProcess:
    def __init__(
        self, program: str | os.PathLike[str] | None, options: Mapping[str, object], directory: str
    ) -> None:
        found: str | None = os.fspath(program) if program else (
            shutil.which("grapevine", path=sysconfig.get_path("scripts")) or shutil.which("grapevine"))
        if not found:
            raise Error("the command grapevine is missing: install the wheel or the agent, or use connect")
        host, self._port = _options.address(options)
        self._seat: Seat = Seat.at(host, self._port)
        control: str | None = os.path.abspath(str(options["control"])) if options.get("control") else None
        self.path: str = control or str(self._seat.socket)
        self._options = _options.parse({"log_level": "warning", **options, "control": control})
        self._is_insecure: bool = self._options.pop("insecure", []) == ["--insecure"]
        self._program: str = os.path.abspath(found if "/" in found else shutil.which(found) or found)
        self._has_any_port: bool = "config" not in options and str(options.get("bind", ":0")).endswith(":0")
        # The options with which the next start returns to the cluster.
        self._return: list[str] = []
        self._directory: str = directory
        self._starter: int = os.getpid()
        self._lifeline: FileIO | None = None
        self._child: Child | None = None
        # The record of the agent whose last user this call was.
        self._leaving: dict[str, Any] = {}

    @property
    def is_own(self) -> bool:
        """Whether this process reads the agent's log."""
        return (child := self._child) is not None and not child.has_ended()

    async def begin(self, runner: Runner, deadline: float) -> None:
        """Becomes a user of the agent, and starts it unless it runs."""
        try:
            if not await self._repeat(self._join, runner, deadline):
                raise Unavailable(f"an earlier agent at {self.path} has not left yet")
        except BaseException as error:
            self._release()
            if isinstance(error, OSError) and not isinstance(error, TimeoutError):
                raise Error(f"the agent cannot be started: {error}") from None
            raise
        atexit.register(self._exit)

    async def await_ready(self, runner: Runner, deadline: float) -> Line:
        """Returns the last line of `info`, or raises the reason why the spawned agent has ended."""
        with contextlib.closing(Link(runner, self.path)) as link:
            link.while_away = lambda _: AgentProcess.check_start(self)
            return (await link.ask([b"info\n"], deadline, None))[0][-1]

    def did_start(self) -> None:
        """Notes that the call of `start` has succeeded."""

    def remember(self, info: Answer) -> None:
        """Notes the agent's port and neighbours. Without them, a restarted founder stays alone."""
        contacts: list[str] = [f"--join={line['address']}" for line in info if "neighbour" in line]
        self._return = [f"--bind={info[-1]['bound']}"] * self._has_any_port + contacts
        self._seat.touch()
        self._forward_log()
        if child := self._child:
            # This reaps an agent that another process has replaced.
            child.has_ended()

    def check_start(self) -> None:
        """Raises the reason why the agent has ended. If another process had spawned it, this one tries."""
        if not self._child:
            return self.restart()
        has_ended: bool = self._child.has_ended()
        self._forward_log()
        if has_ended:
            # The caller does not know the settings file.
            place: str = re.escape(str(self._seat.settings)) + r":\d+: "
            complaint: str = re.sub(place, "", self._child.complaint)
            # Only the system knows which addresses of one port exclude each other.
            if "in use" in complaint:
                for seat in self._seat.neighbours(f"start-{self._port}-"):
                    self._compare(seat, f"{complaint}; ")
            raise Error(complaint + _UNSHARED * (f":{self._port} is in use" in complaint))

    def restart(self) -> None:
        """Starts the agent if it has ended."""

        def step() -> bool:
            record: dict[str, Any] = self._seat.read()
            is_wanted: bool = bool(self._lifeline) and not record.get("is_ended")
            is_due: bool = abs(time() - record.get("time", 0)) >= _START_INTERVAL
            if not is_wanted or not is_due or self._seat.has_agent():
                return False
            self._spawn(self._plan(), self._agents_directory())
            return True

        self._forward_log()
        try:
            if not is_living(self.path) and self._seat.in_turn(step):
                log.warning("the agent has ended, and is started again")
        except (BlockingIOError, PermissionError):
            pass  # Another process has the turn, or this fork has changed its user.
        except TimeoutError:
            raise
        except OSError as error:
            log.error("the agent cannot be started: %s", error)

    def did_fork(self) -> None:
        if self._child:
            self._child.close()
        self._child = None

    async def stop(self, runner: Runner, deadline: float) -> None:
        """Ends the agent unless others use it. Without a fixed port, forks do not count."""
        atexit.unregister(self._exit)
        ends_forks: bool = not self._port and self._starter == os.getpid()
        try:
            await self._repeat(lambda: self._leave(ends_forks), runner, max(deadline, deadline_after(1)))
            if self._leaving and not await self._end(signal.SIGTERM, runner, deadline):
                log.warning("the agent has not left in time, and is killed: messages may be lost")
                await self._end(signal.SIGKILL, runner, deadline_after(_EXIT_TIMEOUT))
        except (PermissionError, FileNotFoundError):
            pass  # The folder is gone, or another user's. The agent ends with its input.
        finally:
            self._release()

    def _exit(self) -> None:
        """Waits at exit until the agent has handed its messages over, unless others still use it."""
        runner, deadline = BlockingRunner(), deadline_after(_EXIT_TIMEOUT)
        with contextlib.suppress(OSError):
            if finish(self._repeat(lambda: self._leave(False), runner, deadline)) and self._leaving:
                finish(self._repeat(self._has_left, runner, deadline))
        self._release()

    async def _end(self, number: int, runner: Runner, deadline: float) -> bool:
        def send() -> bool:
            if not self._has_left() and self._leaving.get("namespace") == namespace("pid"):
                with contextlib.suppress(ProcessLookupError):
                    os.kill(self._leaving["pid"], number)
            return True

        await self._repeat(send, runner, deadline)
        return await self._repeat(self._has_left, runner, deadline)

    async def _repeat(self, step: Callable[[], bool], runner: Runner, deadline: float) -> bool:
        """Runs a step in turn until it returns True. Returns False at the deadline."""

        def attempt() -> bool:
            try:
                return self._seat.in_turn(step)
            except BlockingIOError:
                return False
            finally:
                self._forward_log()

        return await wait_until(attempt, runner, deadline, PAUSE)

    def _forward_log(self) -> None:
        if child := self._child:
            child.forward_log()

    def _release(self) -> None:
        self._hold(None)
        if self._child:
            self._child.close()

    def _hold(self, lifeline: FileIO | None) -> None:
        earlier, self._lifeline = self._lifeline, lifeline
        if earlier:
            earlier.close()

    def _compare(self, seat: Seat, cause: str = "") -> None:
        running: _options.Options = seat.read().get("options", self._options)
        if conflict := _options.conflict(running, self._options):
            raise Error(
                f"{cause}the agent on port {self._port} was started with other options "
                f"({conflict}): only join, tag, topic and log_level may differ, "
                "so use the same ones, or stop its processes first", "options")

    def _plan(self) -> Plan:
        return self._seat.plan() or Plan(self._options)

    def _planned_program(self, plan: Plan) -> str:
        return plan.program if os.access(plan.program, os.X_OK) else self._program

    def _agents_directory(self) -> str:
        """Returns the agent's working directory. A restart must find the same files, whoever does it."""
        directory: str = self._seat.read().get("directory", "")
        return directory if os.path.isdir(directory) else self._directory

    # Steps that run in turn.

    def _join(self) -> bool:
        for seat in self._seat.neighbours():
            seat.remove_if_unused()
        if self._seat.has_users():
            self._compare(self._seat)
            self._admit_group()
            self._hold(self._seat.lifeline())
        elif not self._seat.has_agent():
            if is_living(self.path):
                raise Error(f"another agent listens at {self.path}: use connect, or choose another control")
            self._admit_group()
            self._spawn(Plan(self._options, self._program), self._directory)
        return self._lifeline is not None

    def _admit_group(self) -> None:
        """Moves the socket out of the private folder, which a fork with another user cannot enter."""
        if self._options.get("admit_group") and not self._options["control"]:
            self.path = self._seat.public_socket()

    def _spawn(self, plan: Plan, directory: str, program: str = "") -> None:
        program = program or self._planned_program(plan)
        record: dict[str, Any] = {
            "options": plan.options, "directory": directory, "time": time(), "program": program}
        self._hold(self._seat.lifeline())
        self._seat.write(record)
        command: list[str] = [program, "agent", "--exit-at-end", "--no-deliveries", "--no-member-events"]
        command += [word for words in command_line(plan.options, bool(self._port)).values() for word in words]
        if self._port:
            self._seat.write_plan(plan)
            command.append(f"--config={self._seat.settings}")
        # If the port is taken or the neighbours are gone, the following start has only the user's options.
        command, self._return = [*command, f"--control={self.path}", *self._return], []
        if self._child:
            self._child.close()
        self._child = Child(command, directory, self._seat.input, self._is_insecure)
        self._seat.write({**record, "pid": self._child.pid, "namespace": namespace("pid")})

    def _leave(self, ends_forks: bool) -> bool:
        self._hold(None)
        if (ends_forks or not self._seat.has_users()) and not self._seat.read().get("is_ended"):
            self._leaving = {**self._seat.read(), "is_ended": True}
            self._seat.write(self._leaving)
        return True

    def _has_left(self) -> bool:
        if self.is_own:
            return False
        if self._seat.has_agent():
            return self._seat.read() != self._leaving
        if not is_living(self.path) and Path(self.path).is_socket():
            os.unlink(self.path)
        self._seat.remove_if_unused()
        return True
