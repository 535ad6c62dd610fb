"""The images in the sandbox, which reaches no registry: Grapevine's own, and one for an application."""

import hashlib
import json
from pathlib import Path

from Bed import ROOT
from sandbox import IMAGE, WORK
from shell import Shell

# The name that Kubernetes/sidecar.yaml has for the user's image.
APPLICATION: str = "registry.example.org/your-server:1.0"
# The first process of a container ignores SIGTERM unless it has a handler (pid_namespaces(7)).
SLEEP: str = "import signal; signal.signal(signal.SIGTERM, lambda *_: None); signal.pause()"


def version() -> str:
    return Shell().run(f"{ROOT}/Scripts/version")


def install_command() -> None:
    """Puts the image's `grapevine` on the PATH, since the pages assume that it is installed."""
    Shell().run(f"""
        mkdir layout && tar -xf {IMAGE} -C layout
        umoci unpack --image layout:{version()} unpacked
        ln -s {WORK}/unpacked/rootfs/usr/bin/grapevine bin""")


def copy(command: str) -> None:
    """Runs a page's `skopeo copy` where the page expects the image. Its caches stay off this machine."""
    name: str = f"grapevine_{version()}_image.tar"
    Shell().run(f"mkdir -p out; ln -sf {IMAGE} out/{name}; ln -sf {IMAGE} {name}")
    private: str = "mount -t tmpfs tmpfs /var/lib; mount -t tmpfs tmpfs /var/tmp\n"
    Shell().run("unshare --mount bash -e", input=private + command)


def application() -> Path:
    """Returns an archive for `docker load` with redis-cli, Python and the package `grapevine`.

    It runs as user 1000 and only sleeps, so it also serves as the pods' pause image."""
    shell = Shell()
    programs: str = "/usr/bin/python3 /usr/bin/redis-cli /bin/sh /lib/*/libgcc_s.so.1"
    shell.run(f"""
        mkdir application && mkdir -m 1777 application/tmp
        libraries=$(env -u LD_LIBRARY_PATH ldd {programs} /usr/lib/python3.*/lib-dynload/* |
          grep -o '/[^ ]* (' | tr -d '(' | sort -u)
        cp --parents -Lt application {programs} $libraries
        cp --parents -rt application /usr/lib/python3.*
        rm -rf application/usr/lib/python3.*/{{test,config-*}}
        cp -r {ROOT}/Python/grapevine application
        tar -cf layer.tar -C application .""")
    digest: str = hashlib.sha256((WORK / "layer.tar").read_bytes()).hexdigest()
    # The two files of the Docker Image Specification 1.2.
    (WORK / "config.json").write_text(json.dumps({
        "architecture": shell.run("dpkg --print-architecture"), "os": "linux",
        "config": {"User": "1000", "Env": ["PATH=/usr/bin:/bin"], "Cmd": ["python3", "-Sc", SLEEP]},
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
    }))
    (WORK / "manifest.json").write_text(
        json.dumps([{"Config": "config.json", "RepoTags": [APPLICATION], "Layers": ["layer.tar"]}]))
    shell.run("tar -cf application.tar layer.tar config.json manifest.json")
    return WORK / "application.tar"
