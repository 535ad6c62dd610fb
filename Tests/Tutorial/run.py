"""Runs the chat tutorial and the samples of Docs/redis.md from their own text, with the wheel.

Usage: run.py WHEEL DOWNLOADS

The packages of requirements.txt are downloaded first. All else runs in namespaces, where the pages' ports
are free, no other machine is reachable, and every process ends with this one.
"""

import itertools
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import chat
import samples
from reader import Reader

UNSHARE = ["unshare", "--net", "--pid", "--kill-child", "--mount-proc"]


def follow(wheel, downloads):
    # The first process of a namespace ignores signals without a handler (pid_namespaces(7)).
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory(prefix="grapevine-tutorial-", dir="/tmp") as home:
        # A busy disk takes minutes for the files of a virtual environment.
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=700", "none", home], check=True)
        reader, start = Reader(Path(home), wheel, downloads), time.monotonic()
        try:
            for sentence in itertools.chain(chat.follow(reader), samples.follow(reader)):
                print(f"Tutorial: {sentence} ({time.monotonic() - start:.0f} s).", flush=True)
                start = time.monotonic()
        except BaseException:
            reader.print_output()
            print("Tutorial: FAILED.", flush=True)
            raise
        finally:
            subprocess.run(["umount", "--lazy", home], check=True)


def main(wheel, downloads, inside=None):
    if inside:
        return follow(Path(wheel).resolve(), Path(downloads).resolve())
    if os.geteuid() != 0 or subprocess.run([*UNSHARE, "true"], capture_output=True).returncode != 0:
        return print("Tutorial: SKIPPED, since it needs root and namespaces.")
    # Debian's python3-venv brings pip as a wheel, which runs without being installed.
    pip = max(Path("/usr/share/python-wheels").glob("pip-*.whl")) / "pip"
    subprocess.run(
        [sys.executable, pip, "download", "--quiet", "--no-deps", "--only-binary=:all:", "--dest", downloads,
         "--requirement", Path(__file__).with_name("requirements.txt")], check=True)
    os.execvp("unshare", [*UNSHARE, sys.executable, "-B", __file__, wheel, downloads, "inside"])


main(*sys.argv[1:])
