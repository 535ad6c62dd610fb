"""A reader of the manual: a page, an empty folder, and terminals whose PATH has no Swift."""

import functools
import os
import re
import select
import shutil
import subprocess
import sys
import termios

import Bed
from Bed import ROOT

# Chosen here: far beyond what a step takes on a busy machine.
TIMEOUT = 180
until = functools.partial(Bed.until, seconds=TIMEOUT, step=0.1)


def redis(port, *words):
    """Returns an agent's reply, which is empty while the agent does not listen."""
    return Bed.run("redis-cli", "-p", str(port), *words, check=False, timeout=TIMEOUT).strip()


class Page:
    def __init__(self, name):
        self.text = (ROOT / "Docs" / name).read_text()
        self.blocks = re.findall(r"^```(\w*)\n(.*?)^```$", self.text, re.M | re.S)

    def next(self, language):
        """Removes and returns the first block."""
        found, block = self.blocks.pop(0)
        assert found == language, f"this block is not {language}: {block}"
        return block

    def block_with(self, text):
        found = [block for _, block in self.blocks if text in block]
        assert found, f"no block has {text!r}"
        return found[0]

    def quoted(self, text):
        """Returns a text that the prose must have in code font."""
        assert f"`{text}`" in self.text, f"the page lacks `{text}`"
        return text


class Terminal:
    """An interactive shell, with job control."""

    def __init__(self, folder, variables):
        self.keys, device = os.openpty()
        termios.tcsetwinsize(device, (40, 160))
        modes = termios.tcgetattr(device)
        modes[3] &= ~termios.ECHO
        termios.tcsetattr(device, termios.TCSANOW, modes)
        self.output, self.position = b"", 0
        # A background job inherits an ignored SIGINT, which would disable Control-C.
        self.shell = subprocess.Popen(
            [shutil.which("env"), "--default-signal", shutil.which("setsid"), "--ctty", shutil.which("bash"),
             "--norc", "--noediting", "-i"],
            cwd=folder, env={**variables, "PS1": "<status $?>\n"}, stdin=device, stdout=device, stderr=device)
        os.close(device)
        self.status()

    def unread(self):
        while select.select([self.keys], [], [], 0)[0]:
            self.output += os.read(self.keys, 65536).replace(b"\r", b"")
        return self.output.decode(errors="replace")[self.position:]

    def read(self, pattern):
        """Waits for a pattern, and returns the output up to its end."""
        match = until(lambda: re.search(pattern, self.unread()), repr(pattern))
        self.position += match.end()
        return match.string[:match.end()]

    def sees(self, text):
        """Requires that exactly these lines come next."""
        found = "".join(self.read("\n") for _ in text.splitlines())
        assert found == text, f"{found!r} is not {text!r}"

    def type(self, text):
        os.write(self.keys, text.encode())

    def status(self):
        """Waits for the prompt, and returns the command's output and exit status."""
        output, _, status = self.read(r"<status \d+>\n").rpartition("<status ")
        return output, int(status[:-2])

    def run(self, block):
        """Runs each line, which must succeed, and returns the output of the last."""
        for line in block.splitlines():
            self.type(line + "\n")
            output, status = self.status()
            assert status == 0, f"{line!r} exited with {status}"
        return output

    def interrupt(self):
        self.type("\x03")
        self.status()


class Reader:
    """Has no network: pip uses downloaded files, and Node and Go use Debian's libraries."""

    def __init__(self, home, wheel, downloads):
        self.folder, self.terminals = home / "chat", []
        self.folder.mkdir()
        shutil.copy(wheel, self.folder)
        (home / "bin").mkdir()
        (home / "bin/python3").symlink_to(sys.executable)
        go = max(ROOT.glob(".build/go/usr/lib/go-*"))
        (home / "bin/go").symlink_to(go / "bin/go")
        for name in "node", "openssl", "ruby":
            (home / "bin" / name).symlink_to(f"/usr/bin/{name}")
        (home / "node_modules").symlink_to("/usr/share/nodejs")
        self.variables = {
            "PATH": home / "bin", "HOME": home, "XDG_RUNTIME_DIR": home, "TERM": "xterm", "LANG": "C.UTF-8",
            "PIP_CONFIG_FILE": os.devnull, "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": downloads.as_uri(),
            "PIP_CONSTRAINT": (ROOT / "Tests/EndToEnd/Tutorial/requirements.txt").as_uri(),
            "TMPDIR": home, "PIP_COMPILE": "0", "NODE_PATH": "/usr/share/nodejs",
            "GOROOT": go, "GOPATH": ROOT / ".build/go/usr/share/gocode", "GO111MODULE": "off"}

    def terminal(self):
        self.terminals.append(Terminal(self.folder, self.variables))
        return self.terminals[-1]

    def print_output(self):
        for number, terminal in enumerate(self.terminals, 1):
            terminal.position = 0
            print(f"Terminal {number}:", re.sub(r"\x1b\[[\d;?]*\w| {3,}", " ", terminal.unread())[-3000:])
        for log in self.folder.glob("*.log"):
            print(f"{log.name}:", log.read_text()[-3000:])
