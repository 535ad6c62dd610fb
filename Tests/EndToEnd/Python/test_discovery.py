"""The page Service discovery, from its text, under a real nginx."""

import contextlib
import http.client
import itertools
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator

import pytest
from agents import PATIENCE, Member, PythonBed, host, once_served, until
from Bed import ROOT, beside, now
from page import blocks

NGINX = ROOT / ".build/proxies/usr/sbin/nginx"
PAGE = "Docs/service-discovery.md"

pytestmark = pytest.mark.skipif(
    not NGINX.exists() or not shutil.which("curl"), reason="nginx or curl is missing: run 'make test-tools'")


def start_unit(agent: Member, index: int, values: dict[str, object]) -> subprocess.Popen[str]:
    """Starts the command of one of the page's units."""
    line, = re.findall(r"ExecStart=(.*)", blocks(PAGE, "ini")[index].replace("\\\n", " "))
    for placeholder, value in values.items():
        assert placeholder in line
        line = line.replace(placeholder, str(value))
    variables = {**os.environ, "GRAPEVINE_AGENT": agent.path, "no_proxy": "*"}
    return agent.bed.spawn(*shlex.split(line), env=variables)


class Backend:
    def __init__(self, agent: Member) -> None:
        self.agent, self.ip = agent, host()
        self.address = f"{self.ip}:8000"
        self.start()

    def start(self) -> None:
        self.holder = start_unit(self.agent, 0, {"%H": self.ip, "10.0.0.4": self.ip})
        self.program = self.agent.bed.spawn(
            sys.executable, "-m", "http.server", "8000", "--bind", self.ip, stderr=subprocess.DEVNULL)


class Balancer:
    def __init__(self, agent: Member) -> None:
        home = agent.bed.home
        home.chmod(0o755)
        self.agent, self.address = agent, f"{host()}:8080"
        self.file, self.settings, self.calls = home / "backends.conf", home / "nginx.conf", home / "calls"
        last_step = blocks(PAGE, "sh")[0].splitlines()[-1]
        subprocess.run(last_step.replace("/etc/nginx", str(home)), shell=True, check=True)
        site, = blocks(PAGE, "nginx")
        site = site.replace("/etc/nginx", str(home)).replace("listen 80", f"listen {self.address}")
        kinds = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
        paths = "".join(f"{kind}_temp_path {home}/run;" for kind in kinds)
        self.settings.write_text(
            f"daemon off; pid {home}/nginx.pid; events {{}}"
            f"http {{ access_log off; add_header Tried $upstream_addr always; {paths} {site} }}")
        command = f"{NGINX} -e stderr -c {self.settings}"
        self.calls.touch()
        (home / "bin/nginx").write_text(
            f'#!/bin/sh\n{command} "$@"\ncode=$?\necho $code >>{self.calls}\nexit $code\n')
        (home / "bin/nginx").chmod(0o755)
        self.nginx = agent.bed.spawn(*command.split(), start_new_session=True)
        until((home / "nginx.pid").exists)
        self.follow()

    def follow(self) -> None:
        self.follower = start_unit(self.agent, 1, {
            "/opt/follow/bin/python": sys.executable, "/opt/follow": ROOT / "Examples/nginx",
            "/etc/nginx": self.file.parent})

    def close(self) -> None:
        os.killpg(self.nginx.pid, signal.SIGKILL)

    def exit_codes(self) -> list[str]:
        return self.calls.read_text().split()

    def listed(self) -> set[str]:
        return set(re.findall(r"server (.*);", self.file.read_text()))

    def visit(self, timeout: float = PATIENCE) -> http.client.HTTPResponse:
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=timeout)) as connection:
            # A response without a body is one write, which a kill cannot cut.
            connection.request("HEAD", "/")
            with connection.getresponse() as response:
                return response

    def await_use(self, *backends: Backend) -> None:
        """Waits until nginx tries exactly these backends."""
        addresses = {backend.address for backend in backends}
        until(once_served(
            lambda: self.listed() == addresses == {self.visit(2).headers["Tried"] for _ in range(10)}))

    @contextlib.contextmanager
    def failing_no_request(self) -> Iterator[None]:
        results: list[int | Exception] = []
        is_over = threading.Event()

        def request_until_over() -> None:
            while not is_over.wait(0.05):
                try:
                    results.append(self.visit().status)
                except (OSError, http.client.HTTPException) as error:
                    results.append(error)

        thread = beside(request_until_over)
        try:
            yield
            until(lambda: results)
        finally:
            is_over.set()
            thread.join()
        assert set(results) == {200}


def test_nginx_follows_a_backend_that_stops_starts_hangs_and_is_killed(bed: PythonBed) -> None:
    agents = [bed.agent() for _ in range(3)]
    *others, backend = map(Backend, agents)
    with contextlib.closing(Balancer(agents[0])) as balancer:
        balancer.await_use(*others, backend)
        with balancer.failing_no_request():
            start = now()
            backend.holder.terminate()
            assert backend.holder.wait(PATIENCE) == 0
            # The follower needs two seconds for a removal.
            assert now() - start > 3
            balancer.await_use(*others)
            backend.program.terminate()
            backend.program.wait(PATIENCE)
            backend.start()
            balancer.await_use(*others, backend)
        backend.program.send_signal(signal.SIGSTOP)
        balancer.await_use(*others)
        with balancer.failing_no_request():
            backend.program.send_signal(signal.SIGCONT)
            balancer.await_use(*others, backend)
            backend.program.kill()
            balancer.await_use(*others)
            for agent in agents:
                agent.stop()
                agent.start()
            addresses = {other.address for other in others}
            until(lambda: all(set(agent.tuples().values()) == addresses for agent in agents))
            balancer.await_use(*others)


def test_the_follower_outlasts_a_bad_value_a_refusal_and_an_outage(bed: PythonBed) -> None:
    own, *others = (bed.agent() for _ in range(3))
    backends, start, ports = [Backend(agent) for agent in others], now(), itertools.count(1)

    def put(key: str, value: str) -> None:
        own.request(f"tuple-put service/web/{key} {len(value)}", value.encode())

    def churn(rounds: int) -> None:
        """Changes a tuple repeatedly, until the follower has called nginx that many times."""
        calls = len(balancer.exit_codes()) + rounds
        until(lambda: put("churn", f"{host()}:{next(ports)}") or len(balancer.exit_codes()) >= calls)

    put("bad", "127.0.0.1:9; include /missing")
    with contextlib.closing(Balancer(own)) as balancer:
        balancer.await_use(*backends)
        settings = balancer.settings.read_text()
        balancer.settings.write_text(settings + "include /missing;")
        backends.append(Backend(own))
        until(lambda: "1" in balancer.exit_codes())
        balancer.settings.write_text(settings)
        balancer.await_use(*backends)
        for agent in others:
            agent.process.terminate()
        until(lambda: own.alive() == 1)
        churn(4)
        assert balancer.listed() > {backend.address for backend in backends}
        assert len(balancer.exit_codes()) <= now() - start + 1
        balancer.follower.kill()
        balancer.follow()
        churn(2)
        assert balancer.listed() > {backend.address for backend in backends}
