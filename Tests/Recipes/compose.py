"""The recipe "Docker Compose" of Docs/deploy.md: the image, started as the page's file and commands say."""

import json
import re
import shlex
import subprocess
from pathlib import Path
from typing import Any

import yaml
from machines import Network, Space, until
from pages import ROOT, blocks, filled


class Container:
    """A copy of the image with its user, variables and entry point, and with a service's secrets."""

    def __init__(self, network: Network, image: Path, secrets: dict[str, Path], number: int) -> None:
        self.space: Space = network.connect(number)
        self.log: Path = network.directory / f"container-{number}.log"
        root: Path = network.directory / f"container-{number}"
        process: dict[str, Any] = json.loads((image / "config.json").read_text())["process"]
        user: str = "--userspec={uid}:{gid}".format(**process["user"])
        self.enter: list[str] = ["env", "-i", *process["env"], "/usr/sbin/chroot", user, str(root)]
        self.entry_point: str = process["args"][0]
        self.space.run(
            f"cp -a {image}/rootfs {root}; cd {root}\n"
            f"mount -t proc proc proc; mount --rbind /dev dev; mount --bind {network.hosts} etc/hosts"
        )
        # A secret from a file is a bind mount, and keeps its owner and mode
        # (docs.docker.com/reference/compose-file/services, "secrets").
        for name, file in secrets.items():
            self.space.run(f"cd {root}/run/secrets; touch {name}; mount --bind -o ro {file} {name}")

    def script(self, words: list[str]) -> str:
        return shlex.join(self.enter + words)

    def start(self, command: str) -> None:
        self.space.start(f"exec {self.script([self.entry_point, *shlex.split(command)])} >{self.log} 2>&1")


class Project:
    """What `docker compose` does with a file of one service."""

    def __init__(self, network: Network, image: Path, text: str) -> None:
        file: dict[str, Any] = yaml.safe_load(text)
        self.network: Network = network
        self.image: Path = image
        ((self.name, self.service),) = file["services"].items()
        self.secrets: dict[str, Path] = {
            name: network.directory / file["secrets"][name]["file"] for name in self.service["secrets"]
        }
        self.containers: list[Container] = []

    def follow(self, line: str) -> str:
        """Runs a line of the page, and returns its output."""
        if found := re.fullmatch(rf"docker compose up --wait(?: --scale {self.name}=(\d+))?", line):
            self.up(int(found[1] or self.service["deploy"]["replicas"]))
            return ""
        found = re.fullmatch(rf"docker compose exec(?: --index (\d+))? {self.name} (.+)", line)
        assert found, f"unknown command: {line}"
        container: Container = self.containers[int(found[1] or 1) - 1]
        return container.space.run(container.script(shlex.split(found[2])))

    def up(self, count: int) -> None:
        for number in range(len(self.containers) + 1, count + 1):
            self.containers.append(Container(self.network, self.image, self.secrets, number))
            # Docker answers with all addresses of a name (`handleIPQuery` in the resolver of its libnetwork).
            self.network.name({self.name: range(1, number + 1)})
            self.containers[-1].start(self.service["command"])
        form, *check = self.service["healthcheck"]["test"]
        assert form == "CMD", "the image has no shell"
        until(lambda: self.succeeds_everywhere(check), "all containers are healthy")

    def succeeds_everywhere(self, words: list[str]) -> bool:
        return all(one.space.succeeds(one.script(words)) for one in self.containers)


def test_a_scaled_service_of_compose_is_one_cluster_for_tuples_and_redis_clients(packages: Any) -> None:
    file, secrets, commands = blocks("deploy.md", "Docker Compose")
    with Network() as network:
        project: Project = Project(network, packages.image, file)
        assert project.service["image"] == f"grapevine:{packages.version}"
        script: str = f"PATH={packages.image}/rootfs/usr/bin:$PATH\n{secrets}"
        subprocess.run(["bash", "-ec", script], cwd=network.directory, check=True, capture_output=True)
        outputs: list[str] = [project.follow(line) for line in commands.splitlines()]
        assert outputs[-1] == "green", outputs
        until(lambda: project.succeeds_everywhere("grapevine health --members 5".split()), "five are members")

        (url,) = re.findall(r"`(redis://.*?)`", (ROOT / "Docs/deploy.md").read_text())
        url = filled(url, {"PASSWORD": project.secrets["password"].read_text().strip()})
        # Another service may get the address of any replica.
        first, last = (
            f"redis-cli --no-auth-warning -u {filled(url, {project.name: network.addresses(number)[0]})}"
            for number in (1, 5)
        )
        application: Space = network.connect(100)
        heard: Path = network.directory / "subscriber.log"
        application.start(f"exec {last} subscribe chat >{heard} 2>&1")
        count: str = f"{first} pubsub numsub chat"
        until(lambda: application.run(count).split() == ["chat", "1"], "the subscriber is counted")
        application.run(f"{first} publish chat hello")
        until(lambda: "hello" in heard.read_text(), "the message arrives")
