"""Boots the real systemd on a machine of the tests, in a container of systemd-nspawn."""

import contextlib
import os
from pathlib import Path

from machines import until

IS_WANTED = bool(os.environ.get("SYSTEMD"))

# The container has the machine's files and network, and none of this system's services.
# `systemctl kill` stays a crash without a restart, as in systemctl.py.
BOOT = """
rm -rf /etc/systemd/system/*.wants /etc/machine-id /etc/fstab /etc/hostname /etc/hosts
touch /etc/machine-id /etc/hosts
ln -sf /dev/null /etc/systemd/system/systemd-tmpfiles-setup.service
cat >/usr/local/bin/systemctl <<'END'
#!/bin/sh
[ "$1" = kill ] || exec /usr/bin/systemctl "$@"
/usr/bin/systemctl kill --signal=KILL "$2"; /usr/bin/systemctl stop "$2"
END
chmod 755 /usr/local/bin/systemctl
rm -r /run/systemd/system
mkdir -p /run/root/{{usr,etc,var,root}}
for part in usr etc var; do mount --bind /$part /run/root/$part; done
find / -maxdepth 1 -lname 'usr/*' -exec cp -P {{}} /run/root ';'
for group in {groups}; do echo 0 >$group/cgroup.procs; done
exec systemd-nspawn --directory=/run/root --machine={name} --register=no --keep-unit --console=pipe \\
  --link-journal=no --resolv-conf=off --timezone=off --bind={shared} --bind-ro={packages} \\
  --bind-ro={shared}/hosts:/etc/hosts --boot systemd.unit=basic.target >>{shared}/{name}.log 2>&1
"""


def own_groups():
    """This process's control groups in the hierarchies of systemd (systemd.io/CGROUP_DELEGATION)."""
    paths = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    places = ("", ""), ("unified", ""), ("systemd", "name=systemd")
    groups = [Path(f"/sys/fs/cgroup/{folder}{paths[name]}") for folder, name in places if name in paths]
    return [group for group in groups if (group / "cgroup.procs").exists()]


def remove(group):
    for folder, _, _ in os.walk(group, topdown=False):
        with contextlib.suppress(OSError):
            os.rmdir(folder)


def boot(network, space, name, packages):
    """Boots the machine. Its later scripts run in the container."""
    groups = [group / f"grapevine-recipes-{space.pid}" for group in own_groups()]
    for group in groups:
        group.mkdir()
        network.cleanup.callback(remove, group)
    shared = network.directory
    space.start(BOOT.format(name=name, shared=shared, packages=packages, groups=" ".join(map(str, groups))))
    processes = groups[-1] / "payload/init.scope/cgroup.procs"
    until(lambda: processes.exists() and len(processes.read_text().split()) == 1, "systemd runs")
    pid = processes.read_text().strip()
    (shared / f"{name}.pid").write_text(pid)
    space.enter = ["nsenter", f"--target={pid}", "--net", "--mount", "--uts", "--ipc", "--pid"]
    until(lambda: space.succeeds("systemctl is-active basic.target"), "systemd has booted")
    space.start("exec journalctl --follow --unit=grapevine --output=cat >>/var/log/grapevine.log")
