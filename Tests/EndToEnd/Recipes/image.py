"""The image's files, run in a chroot. `make containers` runs the image under Kubernetes and Docker."""

import shlex
from pathlib import Path
from typing import Any

import yaml
from machines import Network, Space, until
from pages import agent_container, blocks


def unpack(network: Network, packages: Any) -> tuple[Space, Path]:
    """Returns a machine, and its copy of the image's files."""
    space, root = network.connect(1), network.directory / "root"
    space.run(f"cp -a {packages.image}/rootfs {root}; mount -t proc proc {root}/proc")
    return space, root


def check_start(packages: Any, arguments: list[str], secrets: str, probes: list[list[str]]) -> None:
    """Starts an agent whose seed is unknown. It must serve metrics and pass its probes while it waits."""
    with Network() as network:
        space, root = unpack(network, packages)
        space.run(f"""
            cd {root}; mkdir -p run/secrets/grapevine; cd run/secrets
            PATH={root}/usr/bin:$PATH
            {secrets}
            chown -R 7946 .""")
        control: list[str] = [word[len("--control="):] for word in arguments if word.startswith("--control=")]
        variables: list[str] = [f"GRAPEVINE_AGENT={path}" for path in control]
        enter: list[str] = ["env", *variables, "chroot", "--userspec=7946:7946", str(root)]
        log: Path = network.directory / "agent.log"
        agent = space.start(f"exec {shlex.join(enter + arguments)} >{log} 2>&1")

        def has_metrics() -> bool:
            assert agent.poll() is None, log.read_text()
            return "\ngrapevine_ready 0\n" in space.attempt("curl --silent http://10.0.0.1:7980/metrics")[1]

        until(has_metrics, "the agent serves metrics")
        for probe in probes:
            space.run(shlex.join(enter + probe))


def test_the_agent_accepts_the_command_lines_of_the_manifests(packages: Any) -> None:
    for name in "deployment.yaml", "sidecar.yaml", "statefulset.yaml":
        container: Any = agent_container(name)
        assert container["image"].endswith(f":{packages.version}")
        assert {"name": "metrics", "protocol": "TCP", "containerPort": 7980} in container["ports"]
        # Secrets of earlier releases have only this file.
        secrets: str = "grapevine keygen grapevine/keys"
        liveness: list[str] = container["livenessProbe"]["exec"]["command"]
        check_start(packages, container["command"] + container["args"], secrets, [liveness])


def test_the_agent_accepts_the_command_line_of_the_compose_file(packages: Any) -> None:
    file, secrets, *_ = blocks("deploy.md", "Docker Compose")
    service: Any = yaml.safe_load(file)["services"]["gossip"]
    assert service["image"] == f"grapevine:{packages.version}"
    check_start(packages, ["grapevine", *shlex.split(service["command"].replace("$$", "$"))], secrets, [])


def test_the_page_names_the_image_that_is_built_and_a_command_names_the_missing_shell(packages: Any) -> None:
    assert f"oci-archive:out/{packages.archive.name} " in blocks("kubernetes.md", "Build the image")[0]
    with Network() as network:
        space, root = unpack(network, packages)
        log: Path = network.directory / "agent.log"
        agent: str = f"chroot --userspec=1234:1234 {root} grapevine agent --control none"
        space.start(f"{agent} --bind 127.0.0.1:7946 --on joined=true >{log} 2>&1")
        space.start(f"{agent} --bind 127.0.0.1:7947 --join 127.0.0.1:7946")
        until(lambda: log.exists() and "there is no /bin/sh" in log.read_text(), "the cause is logged")


def test_the_image_writes_to_its_directories_and_is_healthy_without_volumes(packages: Any) -> None:
    with Network() as network:
        space, root = unpack(network, packages)
        enter: str = f"chroot --userspec=7946:7946 {root} grapevine"
        space.start(f"{enter} agent --data /var/lib/grapevine --redis unix:/run/grapevine/redis")
        until(lambda: space.succeeds(f"{enter} health"), "the agent is healthy")
        space.run(f"{enter} tuples put schema 42; redis-cli -s {root}/run/grapevine/redis ping")
        assert (root / "usr/share/doc/grapevine/libc6.txt").exists()
