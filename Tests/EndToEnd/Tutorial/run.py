"""Runs the chat tutorial and the samples of Docs/redis.md from their own text, with the wheel.

Usage: PYTHONPATH=Tests/EndToEnd run.py WHEEL DOWNLOADS

The packages of requirements.txt are downloaded first. All else runs in namespaces, where the pages' ports
are free, no other machine is reachable, and every process ends with this one.
"""

import itertools
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import chat
import samples
from Bed.isolation import isolate
from reader import Reader

UNSHARE = ["unshare", "--net", "--pid", "--kill-child", "--mount-proc"]


def follow(wheel, downloads):
    # Only the child handles this signal, so that it can print the terminals.
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    # A busy disk takes minutes for the files of a virtual environment, so they are in memory.
    reader, start = Reader(isolate(), wheel, downloads), time.monotonic()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        for sentence in itertools.chain(chat.follow(reader), samples.follow(reader)):
            print(f"Tutorial: {sentence} ({time.monotonic() - start:.0f} s).", flush=True)
            start = time.monotonic()
    except BaseException:
        reader.print_output()
        print("Tutorial: FAILED.", flush=True)
        raise


def main(wheel, downloads):
    if os.geteuid() != 0 or subprocess.run([*UNSHARE, "true"], capture_output=True).returncode != 0:
        return print("Tutorial: SKIPPED, since it needs root and namespaces.")
    # Debian's python3-venv brings pip as a wheel, which runs without being installed.
    pip = max(Path("/usr/share/python-wheels").glob("pip-*.whl")) / "pip"
    subprocess.run(
        [sys.executable, pip, "download", "--quiet", "--no-deps", "--only-binary=:all:", "--dest", downloads,
         "--requirement", Path(__file__).with_name("requirements.txt")], check=True)
    follow(Path(wheel).resolve(), Path(downloads).resolve())


main(*sys.argv[1:])
