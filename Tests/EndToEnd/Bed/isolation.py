"""Namespaces for a whole program, so that it leaves nothing behind even when it is killed."""

import os
import signal
import sys
from pathlib import Path

from .host import CLONE_NEWNET
from .system import Failure, call, run

CLONE_NEWNS, CLONE_NEWPID = 0x2_0000, 0x2000_0000
MS_REC, MS_PRIVATE = 0x4000, 0x4_0000
PR_SET_PDEATHSIG = 1


def isolate() -> Path:
    """Continues in a child with only loopback, and returns a folder in memory. Call it before any thread.

    The two processes end together, and the kernel then kills all that they started (pid_namespaces(7))."""
    if sys.platform != "linux" or os.geteuid() != 0:
        raise Failure("creating namespaces needs Linux and root. Run this there with sudo.")
    try:
        call("unshare", CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET)
    except PermissionError as error:
        raise Failure(f"cannot create namespaces ({error.strerror}). In a container, use --privileged.")
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    if child := os.fork():
        code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        os._exit(code if code >= 0 else 1)
    call("prctl", PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
    call("mount", None, b"/", None, MS_REC | MS_PRIVATE, None)
    # libdispatch looks up its threads there by their ids, and crashes on those of another namespace.
    call("mount", b"proc", b"/proc", b"proc", 0, None)
    (folder := Path("/run/grapevine-bed")).mkdir(exist_ok=True)
    call("mount", b"tmpfs", bytes(folder), b"tmpfs", 0, b"mode=700")
    run("ip", "link", "set", "lo", "up")
    return folder
