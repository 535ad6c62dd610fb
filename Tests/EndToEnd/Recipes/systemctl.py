#!/usr/bin/python3
"""Stands in for systemd on a machine of the tests. It starts, restarts and stops the installed unit as its
lines say, and of its sandbox applies only the views of /proc and /var/tmp. `kill` is a crash."""

import contextlib
import os
import pwd
import shlex
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

STATE = Path("/run/systemd")
ENABLED = Path("/etc/systemd/grapevine.enabled")


def setting(name):
    overrides = sorted(Path("/etc/systemd/system/grapevine.service.d").glob("*.conf"))
    files = Path("/usr/lib/systemd/system/grapevine.service"), *overrides
    lines = [line for file in files for line in file.read_text().splitlines()]
    return [line.split("=", 1)[1] for line in lines if line.startswith(name + "=")]


def spawn(command, **variables):
    user = pwd.getpwnam(setting("User")[0])
    runtime = Path("/run") / setting("RuntimeDirectory")[0]
    runtime.mkdir(exist_ok=True)
    os.chown(runtime, user.pw_uid, user.pw_gid)
    # systemd.exec(5), ProtectProc= and ProcSubset=.
    view = [f"hidepid={value}" for value in setting("ProtectProc")]
    view += [f"subset={value}" for value in setting("ProcSubset")]
    enter = "mount -t tmpfs none /var/tmp && " * (setting("PrivateTmp") == ["yes"]) + (
        f'mount -t proc -o {",".join(view)} proc /proc && '
        f'exec setpriv --reuid={user.pw_uid} --regid={user.pw_gid} --clear-groups "$@"'
    )
    variables |= dict(assignment.split("=", 1) for assignment in setting("Environment"))
    with open("/var/log/grapevine.log", "ab") as log:
        return subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", enter, "-", *shlex.split(command)],
            cwd="/",
            umask=int(setting("UMask")[0], 8),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=log,
            env={"RUNTIME_DIRECTORY": str(runtime), "PATH": "/usr/bin:/bin", **variables},
        )


def signal_all(number):
    """Signals all processes of the service, which have inherited its environment."""
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if b"INVOCATION_ID=" in (process / "environ").read_bytes():
                os.kill(int(process.name), number)


def run_once(notes):
    """Runs the agent until it ends, and returns its exit code."""
    agent = spawn(setting("ExecStart")[0], NOTIFY_SOCKET=notes.getsockname(), INVOCATION_ID="1")
    (STATE / "main").write_text(str(agent.pid))
    while agent.poll() is None:
        try:
            if b"READY=1" in notes.recv(4096):
                (STATE / "result").write_text("0")
        except TimeoutError:
            pass
    if setting("KillMode") != ["process"]:
        signal_all(signal.SIGKILL)
    (STATE / "main").unlink()
    if not (STATE / "result").exists():
        (STATE / "result").write_text("1")
    return agent.returncode


def supervise():
    notes = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    (STATE / "notify").unlink(missing_ok=True)
    notes.bind(str(STATE / "notify"))
    (STATE / "notify").chmod(0o777)
    notes.settimeout(0.1)
    lasting = [0, *map(int, " ".join(setting("RestartPreventExitStatus")).split())]
    while not (STATE / "stopping").exists() and run_once(notes) not in lasting:
        end = time.monotonic() + int(setting("RestartSec")[0].rstrip("s"))
        while time.monotonic() < end and not (STATE / "stopping").exists():
            time.sleep(0.1)
    (STATE / "active").unlink()


def start():
    if not (STATE / "active").exists():
        for name in "result", "stopping":
            (STATE / name).unlink(missing_ok=True)
        (STATE / "active").touch()
        subprocess.Popen(
            [__file__, "supervise"],
            start_new_session=True,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
    while not (STATE / "result").exists() or not (STATE / "result").read_text():
        time.sleep(0.1)
    return int((STATE / "result").read_text())


def stop(number=signal.SIGTERM):
    (STATE / "stopping").touch()
    told = None
    while (STATE / "active").exists():
        try:
            if (pid := int((STATE / "main").read_text())) != told:
                told = pid
                # systemd.kill(5): by default, the first signal goes to all processes.
                if setting("KillMode") in (["mixed"], ["process"]):
                    os.kill(pid, number)
                else:
                    signal_all(number)
        except (OSError, ValueError):
            pass
        time.sleep(0.1)
    return 0


def reload():
    pid = (STATE / "main").read_text()
    return int(any(spawn(line.replace("${MAINPID}", pid)).wait() for line in setting("ExecReload")))


def enable():
    ENABLED.touch()
    return start() if "--now" in sys.argv else 0


def is_enabled():
    print("enabled" if ENABLED.exists() else "disabled")
    return int(not ENABLED.exists())


def show():
    """Prints the requested properties among the command line and the environment, in systemd's format."""
    command = f"{{ path=/usr/bin/grapevine ; argv[]={setting('ExecStart')[0]} ; ignore_errors=no }}"
    for name, value in ("ExecStart", command), ("Environment", " ".join(setting("Environment"))):
        if f"--property={name}" in sys.argv:
            print(f"{name}={value}")
    return 0


VERBS = {
    "supervise": supervise,
    "start": start,
    "stop": stop,
    "restart": lambda: stop() or start(),
    "reload": reload,
    "kill": lambda: stop(signal.SIGKILL),
    "enable": enable,
    "is-enabled": is_enabled,
    "is-active": lambda: int(not (STATE / "active").exists()),
    "show": show,
    "daemon-reload": lambda: 0,
}
sys.exit(VERBS[next(word for word in sys.argv[1:] if not word.startswith("-"))]())
