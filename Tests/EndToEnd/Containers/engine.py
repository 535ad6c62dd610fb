"""A real Docker engine with Compose, Grapevine's image and an application's image."""

import json
import subprocess

import images
from Recipes.pages import blocks
from sandbox import TOOLS, WORK
from shell import Shell, until


class Engine(Shell):
    def __init__(self) -> None:
        super().__init__()
        # The engine must not write to this machine's /etc and /var, or lower its OOM score.
        (WORK / "daemon.json").write_text(json.dumps({
            "data-root": f"{WORK}/docker", "deprecated-key-path": f"{WORK}/key.json",
            "oom-score-adjust": 0, "dns": ["127.0.0.1"],
        }))
        self.run(f"mkdir -p .docker/cli-plugins; ln -s {TOOLS}/conda/bin/docker-compose .docker/cli-plugins")
        self._daemon: subprocess.Popen[bytes] = self._start_daemon()
        images.install_command()
        images.copy(blocks("install.md", "Image")[0].splitlines()[0])
        self.run(f"docker load --input {images.application()}")

    def _start_daemon(self) -> subprocess.Popen[bytes]:
        # Its containerd creates /opt/containerd.
        daemon: subprocess.Popen[bytes] = self.start("dockerd", """
            exec unshare --mount bash -ec 'mount -t tmpfs tmpfs /opt
              exec dockerd --config-file daemon.json'""")
        until(lambda: self.succeeds("docker version"), "the engine responds")
        return daemon

    def restart(self) -> None:
        """Stops the engine and its containers, and starts the engine again, as a reboot does."""
        self._daemon.terminate()
        self._daemon.wait()
        self._daemon = self._start_daemon()
