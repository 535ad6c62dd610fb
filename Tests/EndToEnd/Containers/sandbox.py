"""The isolation in which a kubelet or a Docker engine can run without changing this machine.

The sandbox has its own namespaces for network, mounts, processes, host name, IPC and cgroups. It has no link
or route to the outside. /sys and /proc/sys are read-only, except for the settings of its own network. When
its first process exits, the kernel kills all others (pid_namespaces(7)). It needs root and cgroup v1.
"""

import contextlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path

from Bed import ROOT, until

# The working directory inside the sandbox. It is deleted afterwards.
WORK: Path = Path("/run/sandbox")
# Links to the unpacked programs, and to the image under test.
TOOLS: Path = WORK / "tools"
IMAGE: Path = WORK / "image.tar"

CONTROLLERS: list[str] = "cpu cpuacct cpuset memory devices freezer blkio pids".split()
UNSHARE: str = "unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc"
# The first commands in new namespaces. They hide the machine's cgroups and protect its kernel settings.
FENCE: str = f"""
umount -l /sys
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /sys/fs/cgroup
for controller in {" ".join(CONTROLLERS)}; do
  mkdir /sys/fs/cgroup/$controller
  mount -t cgroup -o $controller cgroup /sys/fs/cgroup/$controller
done
for folder in /proc/sys/*; do [ $folder = /proc/sys/net ] || mount -o bind,ro $folder $folder; done
ip link set lo up
"""


def obstacle() -> str | None:
    """Returns why this machine cannot create a sandbox."""
    if os.geteuid() != 0:
        return "root"
    if len(own_groups()) < len(CONTROLLERS):
        return "cgroup v1, with a separate hierarchy for each of " + ", ".join(CONTROLLERS)
    return None


def own_groups() -> list[Path]:
    """Returns this process's cgroup in each controller's hierarchy (cgroups(7), /proc/pid/cgroup)."""
    rows: list[list[str]] = [row.split(":", 2) for row in Path("/proc/self/cgroup").read_text().splitlines()]
    return [Path(f"/sys/fs/cgroup/{name}{path}") for _, name, path in rows if name in CONTROLLERS]


def move_into_groups(name: str) -> str:
    """Returns commands that move a shell into new cgroups below those of this process."""
    commands: str = ""
    for parent in own_groups():
        commands += f"mkdir -p {parent}/{name}\n"
        # A new cpuset is empty, and accepts no process (cpuset(7)).
        for file in "cpuset.cpus", "cpuset.mems":
            if (parent / file).exists():
                commands += f"cat {parent}/{file} >{parent}/{name}/{file}\n"
        commands += f"echo $$ >{parent}/{name}/cgroup.procs\n"
    return commands


def remove_groups(name: str) -> bool:
    """Removes the cgroups of `move_into_groups`. Returns False while processes are still exiting."""
    for parent in own_groups():
        for folder, _, _ in os.walk(parent / name, topdown=False):
            with contextlib.suppress(OSError):
                os.rmdir(folder)
    return not any((parent / name).exists() for parent in own_groups())


def run_inside(command: Sequence[str], tools: Path, image: Path) -> int:
    """Runs a command in a new sandbox, and returns its exit code."""
    state = Path(tempfile.mkdtemp(prefix="grapevine-containers-"))
    state.chmod(0o755)
    (state / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    (state / TOOLS.name).symlink_to(tools)
    (state / IMAGE.name).symlink_to(image)
    (state / "bin").mkdir()
    for name in "iptables", "iptables-save", "iptables-restore", "ip6tables":
        (state / "bin" / name).symlink_to(tools / "debian/usr/sbin/xtables-nft-multi")
    libraries: Path = next(tools.glob("debian/usr/lib/*-linux-gnu"))
    folders: list[Path] = [
        WORK / "bin", tools / "conda/bin", tools / "debian/usr/bin", tools / "debian/usr/sbin"]
    environment: dict[str, str] = {
        "HOME": str(WORK), "KUBECONFIG": f"{WORK}/kubeconfig", "PYTHONPATH": f"{ROOT}/Tests/EndToEnd",
        "LD_LIBRARY_PATH": str(libraries), "XTABLES_LIBDIR": f"{libraries}/xtables",
        "PATH": ":".join([*map(str, folders), "/usr/sbin:/usr/bin:/sbin:/bin"]),
    }
    inner: str = f"""{FENCE}
        mount -t tmpfs tmpfs /run
        mkdir {WORK}
        mount --bind {state} {WORK}
        mount --bind {state}/resolv.conf /etc/resolv.conf
        cd {WORK}
        exec tini-static -- "$@"
        """
    outer: str = move_into_groups(state.name) + f'exec {UNSHARE} bash -ec "$0" - "$@"'
    child = subprocess.Popen(["bash", "-ec", outer, inner, *command], env=environment)
    try:
        return child.wait()
    finally:
        child.kill()
        child.wait()
        until(lambda: remove_groups(state.name), "the sandbox's cgroups are removed", step=0.5)
        shutil.rmtree(state)
