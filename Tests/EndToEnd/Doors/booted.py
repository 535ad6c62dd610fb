"""booted.py FILE START COMMAND...: runs a command on a machine that has booted at START, in seconds of
CLOCK_MONOTONIC, and has the boot id in FILE. See time_namespaces(7)."""

import ctypes
import os
import sys

CLONE_NEWTIME, MS_BIND = 0x80, 0x1000
libc, (file, start, *command) = ctypes.CDLL(None), sys.argv[1:]
assert libc.mount(file.encode(), b"/proc/sys/kernel/random/boot_id", None, MS_BIND, None) == 0
assert libc.unshare(CLONE_NEWTIME) == 0
with open("/proc/self/timens_offsets", "w") as offsets:
    offsets.write(f"monotonic -{start} 0")
assert libc.setns(os.open("/proc/self/ns/time_for_children", os.O_RDONLY), CLONE_NEWTIME) == 0
os.execv(command[0], command)
