"""Finds an agent's control socket as the commands do, and decides whether its listener can be trusted."""

import _socket
import glob
import os
import socket
import stat
import struct
from pathlib import Path

from ._protocol import Error


def is_living(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        probe.setblocking(False)
        try:
            probe.connect(path)
        except OSError as error:
            # The backlog of a living agent may be full.
            return isinstance(error, BlockingIOError)
        return True


def find(agent: str) -> str:
    """Returns the socket of a path or a port, or without either that of the only agent."""
    if agent.startswith("unix:"):
        return agent.removeprefix("unix:") + ".ctl"
    if agent and not agent.isdigit():
        return os.path.abspath(agent)
    runtime: list[str] = [os.environ.get("XDG_RUNTIME_DIR", ""), f"/run/user/{os.geteuid()}", "/run"]
    places: list[str] = [os.path.join(base, "grapevine") for base in runtime if base.startswith("/")]
    places = list(dict.fromkeys([*places, f"/tmp/grapevine-{os.geteuid()}"]))

    def sockets(pattern: str) -> list[str]:
        paths: list[str] = [path for place in places for path in glob.glob(f"{glob.escape(place)}/{pattern}")]
        return list(filter(is_living, paths))

    living: list[str] = sockets(f"{agent or '[0-9]*'}.sock") or sockets(f"start-{agent or '*'}-*.sock")
    if not living:
        raise FileNotFoundError(
            f"no agent that this user may use runs here (looked in {', '.join(places)}): start one, give it "
            "--admit-group, or name its socket")
    if len(living) > 1 and not agent:
        raise Error(f"{len(living)} agents run here: name one of {', '.join(sorted(living))}")
    return living[0]


def check_listener(connection: _socket.socket, path: str) -> None:
    """Refuses another user's listener at a path at which any user can have put a false agent."""
    status: os.stat_result = os.stat(path)
    user: int = status.st_uid
    if hasattr(socket, "SO_PEERCRED"):
        # struct ucred of unix(7).
        user = struct.unpack("iII", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[1]
    if user in (0, os.geteuid()):
        return
    for entry in {part for end in (Path(path), Path(path).resolve()) for part in (end, *end.parents[:-1])}:
        parent: os.stat_result = entry.parent.stat()
        is_sticky: bool = bool(parent.st_mode & stat.S_ISVTX) and entry.lstat().st_uid in (0, os.geteuid())
        # Kubernetes' volumes are writable for all, and have the setgid bit of the pod's group.
        is_shared: bool = bool(parent.st_mode & stat.S_ISGID) and parent.st_gid == status.st_gid
        if parent.st_mode & stat.S_IWOTH and not is_sticky and not is_shared:
            raise Error(
                f"another user ({user}) listens at {path}, so no request was sent: all users can write to "
                f"{entry.parent}, so give the agent a socket elsewhere")
