"""Checks that this machine can run the test bed, and compiles the relay."""

import os
import shutil
import sys
from pathlib import Path

import tcp
from system import Failure, run

RELAY_SOURCE = Path(__file__).resolve().with_name("relay.c")
RELAY = RELAY_SOURCE.parents[2] / ".build" / "networks" / "relay"


def check(program: Path) -> None:
    """Raises a failure with the remedy if something is missing."""
    if sys.platform != "linux":
        raise Failure("the test bed needs network namespaces. Run it on Linux.")
    if os.geteuid() != 0:
        raise Failure("creating network namespaces needs root. Run this with sudo.")
    if not (program.is_file() and os.access(program, os.X_OK)):
        raise Failure(f"{program} is not a program. Pass the path of `grapevine`, or run `make networks`.")
    for command, package in ("ip", "iproute2"), ("tc", "iproute2"), ("cc", "gcc"):
        if not shutil.which(command):
            raise Failure(f"`{command}` was not found. Install it: apt-get install {package}")
    try:
        os.close(os.open("/dev/net/tun", os.O_RDWR))
    except OSError as error:
        raise Failure(f"cannot open /dev/net/tun: {error.strerror}. Run `modprobe tun`, "
                      "or start the container with --device /dev/net/tun.")
    if not tcp.is_available("cubic"):
        raise Failure("the kernel lacks TCP cubic. Run `modprobe tcp_cubic`.")


def build_relay() -> Path:
    if not RELAY.exists() or RELAY.stat().st_mtime < RELAY_SOURCE.stat().st_mtime:
        RELAY.parent.mkdir(parents=True, exist_ok=True)
        # Another run may be using the old file.
        draft = RELAY.with_suffix(f".{os.getpid()}")
        run("cc", "-std=gnu11", "-O2", "-Wall", "-Wextra", "-o", str(draft), str(RELAY_SOURCE))
        draft.replace(RELAY)
    return RELAY
