"""The pages Python and Service discovery, from their text."""

import contextlib
import os
import re
import signal
import sys
import threading
import time
import urllib.error
import urllib.request

import pytest
from agents import PATIENCE, host, once_served, until
from Bed import ROOT
from page import blocks

NGINX = ROOT / ".build/proxies/usr/sbin/nginx"


def test_the_samples_of_python_run(bed):
    assert bed.spawn(sys.executable, ROOT / "Tests/Python/page.py").wait(3 * PATIENCE) == 0


@pytest.mark.skipif(not NGINX.exists(), reason="there is no nginx: run 'make test-tools'")
def test_nginx_fails_no_request_through_a_kill_and_a_rolling_restart(bed):
    (register, follow), (settings,) = (blocks("Docs/service-discovery.md", kind) for kind in ("sh", "nginx"))
    agents, front, home = [bed.agent() for _ in range(3)], f"{host()}:8080", bed.home
    home.chmod(0o755)
    listed = home / "backends.conf"
    listed.write_text("server 127.0.0.1:1;\n")
    settings = settings.replace("/etc/nginx", str(home)).replace("listen 80", f"listen {front}")
    kinds = "client_body", "proxy", "fastcgi", "uwsgi", "scgi"
    paths = "".join(f"{kind}_temp_path {home}/run;" for kind in kinds)
    (home / "nginx.conf").write_text(
        f"daemon off; pid {home}/nginx.pid; events {{}} http {{ access_log off; {paths} {settings} }}")
    (home / "bin/nginx").write_text(f'#!/bin/sh\nexec {NGINX} -e stderr -c {home}/nginx.conf "$@"\n')
    (home / "bin/nginx").chmod(0o755)
    (home / "bin/python3").symlink_to(sys.executable)

    def shell(agent, text):
        variables = {**os.environ, "GRAPEVINE_AGENT": agent.path}
        process = bed.spawn("sh", "-c", text, env=variables, start_new_session=True)
        stack.callback(end, process)
        return process

    def end(process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)

    def is_listed(addresses):
        return set(re.findall(r"server (.*);", listed.read_text())) == set(addresses) and all(
            set(agent.tuples().values()) - {hostile} == set(addresses) for agent in agents)

    def get(address):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        # A response without a body is one write, which a kill cannot cut.
        request = urllib.request.Request(f"http://{address}/backends.conf", method="HEAD")
        try:
            response = opener.open(request, timeout=PATIENCE)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status == 200

    def request_until_over():
        while not is_over.wait(0.01):
            try:
                results.append(get(front))
            except OSError as error:
                results.append(error)

    results, is_over, programs, hostile = [], threading.Event(), {}, "127.0.0.1:9; include /missing"
    with contextlib.ExitStack() as stack:
        for number, agent in enumerate([*agents, agents[1]]):
            address = host()
            line = register.replace("$(hostname)", f"host{number}").replace("10.0.0.4", address)
            programs[f"{address}:8000"] = shell(agent, f"exec {line.strip()} --bind {address} 2>/dev/null")
            until(once_served(lambda: get(f"{address}:8000")))
        shell(agents[0], "exec nginx")
        until((home / "nginx.pid").exists)
        shell(agents[0], follow.replace("/etc/nginx", str(home)))
        agents[0].ask(f"tuple-put service/web/hostile {len(hostile)}", hostile.encode())
        until(once_served(lambda: is_listed(programs) and all(get(front) for _ in range(20))))
        requesting = threading.Thread(target=request_until_over)
        requesting.start()
        stack.callback(requesting.join)
        stack.callback(is_over.set)
        start = time.monotonic()
        programs.popitem()[1].kill()
        until(lambda: is_listed(programs))
        print(f"The killed program was off every list after {time.monotonic() - start:.2f} s.")
        for agent in agents:
            agent.stop()
            agent.start()
        until(lambda: is_listed(programs) and len(results) > 20)
    assert set(results) == {True}
