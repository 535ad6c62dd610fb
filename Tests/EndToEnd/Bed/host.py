"""A network namespace. It needs Linux and root, and changes nothing of this machine's own network."""

import contextlib
import os
import re
from collections.abc import Iterator
from pathlib import Path

from .system import call, run

CLONE_NEWNET = 0x4000_0000
OWN_NAMESPACE = "/proc/thread-self/ns/net"
ETHERNET_HEADER = 14


class Host:
    """Has only loopback, until a network or a switch adds `eth0`.

    The namespace has no name, so the kernel removes it with its last process and file (namespaces(7))."""

    def __init__(self, bed: contextlib.ExitStack, ip: str = "127.0.0.1") -> None:
        self.ip, self.name = ip, "h" + "-".join(ip.split(".")[2:])
        with _moved("unshare"):
            self._file = bed.enter_context(open(OWN_NAMESPACE, "rb", buffering=0))
        # For `nsenter --net=` and `ip link ... netns`.
        self.path = f"/proc/{os.getpid()}/fd/{self._file.fileno()}"
        self.configure("link set lo up")

    def entered(self) -> contextlib.AbstractContextManager[None]:
        """Moves the calling thread here. Sockets, threads and processes that it creates stay here."""
        return _moved("setns", self._file.fileno())

    def run(self, *command: str, input: str = "") -> str:
        with self.entered():
            return run(*command, input=input)

    def configure(self, *commands: str) -> None:
        """Runs commands of ip(8)."""
        self.run("ip", "-batch", "-", input="".join(command + "\n" for command in commands))

    def tune(self, settings: dict[str, int]) -> None:
        for key, value in settings.items():
            # The kernel may lack IPv6.
            with self.entered(), contextlib.suppress(FileNotFoundError):
                Path("/proc/sys/net", key).write_text(str(value))

    def drop(self, match: str | None) -> None:
        """Silently drops the incoming packets that match an expression of nft(8). None ends that."""
        chain = "add table inet bed; add chain inet bed in { type filter hook input priority 0; }"
        rule = f"add rule inet bed in {match} counter drop" if match else ""
        self.run("nft", f"{chain}; flush chain inet bed in; {rule}")

    def dropped(self) -> int:
        return int(re.findall(r"packets (\d+)", self.run("nft", "list chain inet bed in"))[0])

    def bytes_sent(self) -> int:
        """Returns the bytes of all IP packets sent, including those that were dropped later."""
        with self.entered(), open("/proc/thread-self/net/dev") as table:
            fields = next(line for line in table if "eth0:" in line).split(":")[1].split()
        return int(fields[8]) - ETHERNET_HEADER * int(fields[9])


@contextlib.contextmanager
def _moved(function: str, *arguments: int) -> Iterator[None]:
    with open(OWN_NAMESPACE) as before:
        call(function, *arguments, CLONE_NEWNET)
        try:
            yield
        finally:
            call("setns", before.fileno(), CLONE_NEWNET)
