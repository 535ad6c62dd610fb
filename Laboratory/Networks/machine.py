"""Checks that this machine can run the measurements."""

import os
import shutil
import sys
from pathlib import Path

import tcp
from Bed import Failure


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
