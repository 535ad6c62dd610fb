"""Connections of Linux TCP: the reference for each figure, and the competing traffic."""

import contextlib
import socket
from collections.abc import Callable

from Bed import Host, beside

# The value on Linux. The type stubs of some versions of mypy lack the name.
TCP_CONGESTION = 13


def background(work: Callable[[], None]) -> None:
    """Runs work in a thread, which ends quietly when its socket or pipe breaks."""
    def work_quietly() -> None:
        with contextlib.suppress(OSError):
            work()
    beside(work_quietly)


def is_available(controller: str) -> bool:
    """Whether the kernel has this congestion controller, or can load it."""
    with socket.socket() as probe:
        try:
            _select(probe, controller)
        except OSError:
            return False
    return True


def _select(connection: socket.socket, controller: str) -> None:
    connection.setsockopt(socket.IPPROTO_TCP, TCP_CONGESTION, controller.encode())


class Connection:
    """An established connection with the congestion controller "cubic" or "bbr"."""

    def __init__(self, source: Host, target: Host, controller: str) -> None:
        self._received = 0
        with source.entered():
            self._sender = socket.socket()
        _select(self._sender, controller)
        self._sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with target.entered(), socket.socket() as listener:
            listener.bind((target.ip, 0))
            listener.listen()
            self._sender.connect(listener.getsockname())
            self._receiver = listener.accept()[0]

    def flood(self, amount: int) -> None:
        """Sends and receives `amount` bytes, in the background."""
        background(lambda: self._send(amount))
        background(self._receive)

    def bytes_received(self) -> int:
        return self._received

    def _send(self, amount: int) -> None:
        block = memoryview(bytes(1 << 16))
        for sent in range(0, amount, len(block)):
            self._sender.sendall(block[:amount - sent])

    def _receive(self) -> None:
        buffer = bytearray(1 << 18)
        while count := self._receiver.recv_into(buffer):
            self._received += count
