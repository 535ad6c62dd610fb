"""An agent with a fixed port, which follows the newest call of `start` while older processes still use it.

The newest call stores its options as the plan. Any process then makes the agent match the plan, one process
at a time. SIGHUP applies tags, topics and the log level, and the request `join` contacts new seeds, so no
connection closes. The agent is replaced only for a higher version, or if it does not confirm a reload.
Every restart uses the plan.
"""

import contextlib
import math
import os
import re
import signal
from collections.abc import Mapping
from typing import Any

from . import _options
from ._blocking import BlockingRunner, finish
from ._child import run
from ._clock import monotonic
from ._connection import Connection, Silent
from ._link import PAUSE, log
from ._options import Options
from ._plan import Plan, command_line
from ._process import AgentProcess, ask_once
from ._protocol import Answer, Error, Line, Unavailable, request
from ._relay import local_address, relay
from ._runner import Runner, deadline_after, wait_until
from ._seat import Claim, namespace

# Seconds for the agent to leave, or to become ready. Chosen here: as long as systemd allows a service.
_TIMEOUT: float = 90
# Seconds to wait for new seeds, and for other short steps. Chosen here: they need milliseconds.
_CHANGE_TIMEOUT: float = 2
# Older agents confirm no reload, and lose their last writes when they are replaced.
_OLDEST_VERSION: tuple[int, ...] = (0, 9, 0)


class SharedAgent(AgentProcess):
    def __init__(
        self, program: str | os.PathLike[str] | None, options: Mapping[str, object], runner: Runner
    ) -> None:
        super().__init__(program, options, os.getcwd())
        self._runner: Runner = runner
        self._is_updating: bool = False
        self._is_closing: bool = False
        self._is_closed: bool = False
        # The plan that this call has replaced, for as long as the call can still fail.
        self._earlier: Plan | None = None
        # The agent's run and the plan of the last update, which is not repeated if it fails.
        self._attempted: object = None

    async def begin(self, runner: Runner, deadline: float) -> None:
        await super().begin(runner, deadline)
        if self._child:
            return
        try:
            await self._check_options(deadline)
            if not await self._repeat(self._propose, runner, deadline):
                raise Unavailable(f"another process holds the lock of the agent at {self.path}")
            # In the background, a timeout or Ctrl-C cannot stop a replacement halfway.
            self._begin_update(self._program)
            await self._await_update(deadline_after((deadline - monotonic()) / 2))
        except BaseException:
            await self.stop(runner, deadline_after(_CHANGE_TIMEOUT))
            raise

    def did_start(self) -> None:
        self._earlier = None

    def check_start(self) -> None:
        if not self._is_updating:
            super().check_start()

    def remember(self, info: Answer) -> None:
        super().remember(info)
        with contextlib.suppress(PermissionError):
            record, plan = self._seat.read(), self._seat.plan()
            if plan and record and not self._is_updating and self._attempted != (info[-1]["member"], plan):
                if _options.difference(record["options"], plan.options):
                    self._attempted = info[-1]["member"], plan
                    self._begin_update(self._planned_program(plan))

    def did_fork(self) -> None:
        super().did_fork()
        self._is_updating = False

    async def stop(self, runner: Runner, deadline: float) -> None:
        self._is_closing = True
        try:
            await self._await_update(deadline)
            if self._earlier and not await self._is_ready(deadline):
                await self._repeat(self._withdraw, runner, deadline)
        finally:
            self._is_closed = True
            await super().stop(runner, deadline)

    def _exit(self) -> None:
        self._is_closing = True
        # An event loop no longer runs at exit.
        if isinstance(self._runner, BlockingRunner):
            finish(self._await_update(deadline_after(_TIMEOUT)))
        super()._exit()

    async def _record(self, deadline: float) -> dict[str, Any]:
        """Reads the record under the folder's lock, because it is empty while another process rewrites it."""
        record: dict[str, Any] = {"options": self._options}

        def step() -> bool:
            record.update(self._seat.read())
            return True

        if not await self._repeat(step, self._runner, deadline):
            raise Unavailable(f"another process holds the lock of the agent at {self.path}")
        return record

    # The plan.

    async def _check_options(self, deadline: float) -> None:
        """Raises the agent's error for invalid options, before they can harm the other processes."""
        if _options.difference((await self._record(deadline))["options"], self._options):
            # A command that does not run at all is reported by the update.
            with contextlib.suppress(OSError):
                await self._check(self._program, self._options, deadline)

    async def _check(self, program: str, options: Options, deadline: float = math.inf) -> None:
        """Raises the first problem that `agent --check` finds."""
        words: list[str] = [word for each in command_line(options, False).values() for word in each]
        command: list[str] = [program, "agent", "--check", *words]
        output: str = await run(command, self._agents_directory(), self._runner, deadline, self._is_insecure)
        for line in output.splitlines():
            if line.startswith("grapevine agent: "):
                raise Error(line)

    def _propose(self) -> bool:
        running: Plan = Plan(self._seat.read().get("options", self._options))
        self._earlier = self._seat.plan() or running
        self._seat.write_plan(self._earlier._replace(options=self._options))
        return True

    async def _is_ready(self, deadline: float) -> bool:
        with contextlib.suppress(OSError):
            return bool((await ask_once(self._runner, self.path, b"health\n", deadline))[-1].get("ready"))
        return False

    def _withdraw(self) -> bool:
        """Restores the earlier options after the agent has not become ready: new seeds may be the cause."""
        if self._earlier and (plan := self._seat.plan()) and plan.options == self._options:
            self._seat.write_plan(plan._replace(options=self._earlier.options))
        return True

    async def _amend(self, **fields: Any) -> None:
        def step() -> bool:
            self._seat.write_plan(self._plan()._replace(**fields))
            return True

        await self._repeat(step, self._runner, deadline_after(_TIMEOUT))

    # The update, which makes the agent match the plan.

    def _begin_update(self, program: str) -> None:
        self._is_updating = True
        self._runner.spawn(lambda: self._update(program))

    async def _await_update(self, deadline: float) -> None:
        await wait_until(lambda: not self._is_updating, self._runner, deadline, 0.005)

    async def _update(self, program: str) -> None:
        try:
            version: tuple[int, ...] = await self._version(program)
            with contextlib.closing(self._seat.claim()) as claim:
                deadline: float = deadline_after(3 * _TIMEOUT)
                await wait_until(lambda: self._is_closing or claim.acquire(), self._runner, deadline, PAUSE)
                if claim.is_held and (info := await self._await_agent(needs_ready=False)):
                    await self._apply(program, version, info, claim)
        except (Error, OSError) as error:
            log.error("the shared agent was not updated: %s", error)
        finally:
            self._is_updating = False
            if self._is_closed:
                self._release()

    async def _version(self, program: str) -> tuple[int, ...]:
        try:
            output: str = await run([program, "--version"], self._agents_directory(), self._runner)
        except (Error, OSError) as error:
            output = str(error)
        if not (version := _parse_version(output, r"\Agrapevine ")):
            log.error("the shared agent is not upgraded, because %s does not run: %s", program, output)
        return version

    async def _apply(self, program: str, version: tuple[int, ...], info: Answer, claim: Claim) -> None:
        record, plan = await self._record(deadline_after(_TIMEOUT)), self._plan()
        running: tuple[int, ...] = _parse_version(info[-1]["version"])
        if running < _OLDEST_VERSION:
            raise Error(
                f"it runs {info[-1]['version']}, which is too old to be changed while it is in use: "
                "stop all processes that share it, and then start them again")
        is_usable: bool = version >= running and plan.refused != _identity(program)
        await self._meet(set(plan.options.get("join", [])) - set(record["options"].get("join", [])))
        needs_restart: bool = (
            _differ(record["options"], plan.options, has_file=False)
            and not await self._reload(record, plan, info[-1]))
        if not needs_restart:
            await self._record_options(record, plan.options)
        if needs_restart or is_usable and version > running:
            fallback: str = record.get("program") or self._planned_program(plan)
            await self._replace(program if is_usable else fallback, fallback, claim)
        elif is_usable and plan.program != program:
            # A deploy may delete the directory of the command that the plan names.
            await self._amend(program=program)

    async def _await_agent(self, needs_ready: bool) -> Answer | None:
        """Returns the agent's `info`. Returns None if this call closes, or the agent fails to start."""
        deadline: float = deadline_after(_TIMEOUT)
        while not self._is_closing and monotonic() < deadline:
            with contextlib.suppress(OSError):
                info: Answer = await ask_once(self._runner, self.path, b"info\n", deadline_after(1))
                if "version" in info[-1] and (info[-1]["ready"] or not needs_ready):
                    return info
            if self._child and self._child.has_ended():
                break
            self.restart()
            await self._runner.wait(deadline_after(PAUSE))
        return None

    async def _meet(self, words: set[str]) -> None:
        """Contacts new seeds, each on its own connection. The agent keeps trying the silent ones."""
        deadline: float = deadline_after(_CHANGE_TIMEOUT)
        with contextlib.ExitStack() as stack:
            connections: dict[str, Connection] = {}
            for seed in [word.partition("=")[2] for word in words]:
                connections[seed] = Connection(self._runner, self.path)
                stack.callback(connections[seed].close)
                connections[seed].send(request("join", seed))
            for seed, connection in connections.items():
                try:
                    while not (lines := await connection.read(deadline)):
                        pass
                except Silent:
                    log.warning("the new seed %s has not responded yet", seed)
                    continue
                if "error" in lines[0] and not lines[0]["error"].endswith("is this agent itself"):
                    log.warning("the new seed %s was not joined: %s", seed, lines[0]["error"])

    async def _reload(self, record: dict[str, Any], plan: Plan, before: Line) -> bool:
        """Returns whether the agent with this `info` has applied the plan without being replaced."""

        def step() -> bool:
            if self._seat.read() == record:
                os.kill(before["process"], signal.SIGHUP)
            return True

        is_reachable: bool = record.get("namespace") == namespace("pid")
        if not is_reachable or _differ(record["options"], plan.options, has_file=True):
            return False
        deadline: float = deadline_after(_TIMEOUT)
        await self._repeat(step, self._runner, deadline)
        while monotonic() < deadline:
            status: Line = (await ask_once(self._runner, self.path, b"info\n", deadline))[-1]
            # A restart in the meantime has used the plan.
            if status.get("member") != before["member"] or status["reloads"] > before["reloads"]:
                return True
            if status["failedReloads"] > before["failedReloads"]:
                break
            await self._runner.wait(deadline_after(PAUSE))
        log.warning("the shared agent has failed to reload its options, so it is restarted")
        return False

    async def _record_options(self, record: dict[str, Any], options: Options) -> None:
        def step() -> bool:
            # A restart in the meantime has written its own record.
            if self._seat.read() == record:
                self._seat.write({**record, "options": options})
            return True

        if _options.difference(record["options"], options):
            await self._repeat(step, self._runner, deadline_after(_TIMEOUT))

    async def _replace(self, program: str, fallback: str, claim: Claim) -> None:
        """Restarts the agent with another command. If that command fails, the earlier one returns."""
        options, directory = self._plan().options, self._agents_directory()
        await self._check(program, options)
        if not (info := await self._await_agent(needs_ready=True)):
            return
        helper: Line = {}
        async with contextlib.AsyncExitStack() as stack:
            AgentProcess.remember(self, info)
            contacts: list[str] = self._return
            if "data" not in info[-1] or not info[-1]["neighbours"]:
                helper = await stack.enter_async_context(
                    relay(program, options, directory, info[-1], self._runner, self._is_insecure))
                contacts = [f"--join={local_address(helper)}", *contacts]
            await self._repeat(claim.delay_restarts, self._runner, deadline_after(_TIMEOUT))
            with contextlib.suppress(OSError):
                await ask_once(self._runner, self.path, b"leave\n", deadline_after(_TIMEOUT))
            try:
                await self._succeed(program, contacts, claim)
                await self._amend(program=program)
                log.info("the shared agent was replaced by %s", program)
            except (Error, OSError) as error:
                log.error("%s has failed to replace the shared agent, which returns: %s", program, error)
                await self._amend(program=fallback, refused=_identity(program))
                await self._succeed(fallback, contacts, claim)
        if helper:
            with contextlib.suppress(OSError):
                forget: bytes = request("forget", helper["id"])
                await ask_once(self._runner, self.path, forget, deadline_after(_CHANGE_TIMEOUT))

    async def _succeed(self, program: str, contacts: list[str], claim: Claim) -> None:
        """Starts an agent as soon as the previous one has exited, and waits until it is ready."""

        def step() -> bool:
            if not self._seat.has_users():
                raise Error("all its processes have ended")
            if claim.sees_agent():
                return False
            self._return = contacts
            self._spawn(self._plan(), self._agents_directory(), program)
            return True

        if not await self._repeat(step, self._runner, deadline_after(_TIMEOUT)):
            raise Error("the previous agent has not exited")
        try:
            await self.await_ready(self._runner, deadline_after(_TIMEOUT))
        except Unavailable:
            if self._child:
                self._child.kill()
            raise


def _parse_version(text: str, prefix: str = "") -> tuple[int, ...]:
    found: re.Match[str] | None = re.search(prefix + r"(\d+)\.(\d+)\.(\d+)", text)
    return tuple(map(int, found.groups())) if found else ()


def _identity(program: str) -> str:
    """Returns a text that changes when the command is installed again."""
    return f"{program} {os.stat(program).st_ctime_ns if os.path.exists(program) else 0}"


def _differ(before: Options, after: Options, has_file: bool) -> bool:
    """Whether the agent's arguments differ in more than their seeds."""
    first, second = (command_line({**options, "join": []}, has_file) for options in (before, after))
    return bool(_options.difference(first, second))
