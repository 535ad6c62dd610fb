"""Runs the recipes of the manual from its own text, with the packages and the image that users get.

Usage: PYTHONPATH=Tests/EndToEnd run.py OUT RELEASED-AGENT [PATTERN]

Machines are namespaces, so all traffic stays among them, and this machine's system is not changed.
systemctl.py plays the part of systemd. With SYSTEMD=1, the real systemd runs.
The recipes for Kubernetes and Docker Compose are in Tests/EndToEnd/Containers.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import image
import memory
import readers
import services
import sidecar
from pages import ROOT


def output(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()


class Packages:
    """The packages of agent and page, also as the last release, and the unpacked image, for all to read."""

    def __init__(self, out, released, directory):
        self.directory, self.version = directory, output(ROOT / "Scripts/version")
        self.architecture = output("dpkg", "--print-architecture")
        self.released = output(released, "--version").split()[1]
        directory.chmod(0o755)
        for name in "grapevine", "grapevine-web":
            package = shutil.copy(out / f"{name}_{self.version}_{self.architecture}.deb", directory)
            output("dpkg-deb", "--raw-extract", package, old := directory / f"old-{name}")
            if name == "grapevine":
                shutil.copy(released, old / "usr/bin/grapevine")
            control = old / "DEBIAN/control"
            control.write_text(control.read_text().replace(self.version, self.released))
            output("dpkg-deb", "-Znone", "--build", old, directory)
        self.archive, self.image = out / f"grapevine_{self.version}_image.tar", directory / "image"
        shutil.unpack_archive(self.archive, directory / "layout")
        output("umoci", "unpack", "--image", f"{directory}/layout:{self.version}", self.image)


def run(test, packages):
    """Runs a test, prints its result, and returns whether it has not failed."""
    start, sentence = time.monotonic(), test.__name__.removeprefix("test_").replace("_", " ")
    try:
        figure = test(packages)
    except memory.Skipped as reason:
        print(f"Recipes: SKIPPED, since {reason}: {sentence}.", flush=True)
    except Exception:
        print(f"{traceback.format_exc()}Recipes: FAILED to show that {sentence}.", flush=True)
        return False
    else:
        print(
            f"Recipes: {sentence} ({figure + ', ' if figure else ''}{time.monotonic() - start:.0f} s).",
            flush=True,
        )
    return True


def has_namespaces():
    """Whether machines can be made: containers often lack the rights, or the overlay file system."""
    probe = (
        "mount -t proc proc /proc; ip link add type veth; ip link add type bridge; mount -t tmpfs none /run\n"
        "mkdir /run/a /run/b; mount -t overlay -o lowerdir=/etc,upperdir=/run/a,workdir=/run/b none /etc"
    )
    command = ["unshare", "--net", "--mount", "--pid", "--fork", "sh", "-ec", probe]
    return os.geteuid() == 0 and subprocess.run(command, capture_output=True).returncode == 0


def main(out, released, pattern=""):
    if not has_namespaces():
        print("Recipes: SKIPPED, since they need root, namespaces and the overlay file system.")
        return 0

    def tests(*modules):
        return [
            test
            for module in modules
            for name, test in vars(module).items()
            if name.startswith("test_") and re.search(pattern, name)
        ]

    with tempfile.TemporaryDirectory(prefix="grapevine-recipes-", dir="/tmp") as directory:
        packages = Packages(Path(out), released, Path(directory))
        # These mostly wait. Those of the memory need the processors.
        with ThreadPoolExecutor(4) as pool:
            results = list(pool.map(lambda test: run(test, packages), tests(image, services)))
        results += [run(test, packages) for test in tests(memory, readers, sidecar)]
    return int(not results or not all(results))


sys.exit(main(*sys.argv[1:]))
