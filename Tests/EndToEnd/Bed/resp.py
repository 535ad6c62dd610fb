"""A Redis client that shows replies as they are on the wire."""

import contextlib
import socket
from typing import Any


class Closed(Exception):
    """The server has closed the connection."""


class Error(str):
    """An error reply."""

    @property
    def code(self) -> str:
        return self.split()[0]


def encode(*words: object) -> bytes:
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)


class Client:
    """Strings are bytes, statuses are text, arrays are lists, and other aggregates (type, list)."""

    def __init__(self, address: str, timeout: float | None = 60) -> None:
        if address.startswith("unix:"):
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(address[5:])
        else:
            host, port = address.rsplit(":", 1)
            self.socket = socket.create_connection((host, int(port)))
            self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(timeout)
        self.file = self.socket.makefile("rb")

    def close(self) -> None:
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()

    def send(self, *words: object) -> None:
        self.socket.sendall(encode(*words))

    def __call__(self, *words: object) -> Any:
        self.send(*words)
        return self.read()

    def read(self) -> Any:
        try:
            line = self.file.readline()
            kind, text = line[:1], line[1:-2].decode(errors="replace")
            if not line.endswith(b"\r\n"):
                raise Closed
            if kind in b"$=":
                value = None if text == "-1" else self.file.read(int(text) + 2)
                if value is not None and len(value) < int(text) + 2:
                    raise Closed
                return value and value[:-2]
        except ConnectionError as error:
            raise Closed from error
        if kind in b"*>%":
            items = [self.read() for _ in range(int(text) * (2 if kind == b"%" else 1))]
            return items if kind == b"*" else (kind, items)
        return (kind, []) if kind == b"_" else {b"+": str, b"-": Error, b":": int}[kind](text)

    def is_closed(self) -> bool:
        """Reads to the end; a connection that stays open ends the check with a timeout."""
        with contextlib.suppress(Closed):
            while True:
                self.read()
        return True
