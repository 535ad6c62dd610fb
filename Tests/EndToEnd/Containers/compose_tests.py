"""The section "Docker Compose" of Docs/deploy.md."""

import os
import re
import signal
import urllib.request

import yaml
from engine import Engine
from images import APPLICATION
from prometheus import RULES, Prometheus, configuration
from Recipes.pages import blocks, filled, section
from sandbox import TOOLS, WORK
from shell import until

# The network of the Compose project, which is named after its folder.
NETWORK: str = f"{WORK.name}_default"


def agents(engine: Engine, count: int) -> list[str]:
    """Waits until `count` healthy containers form one cluster, and returns their IDs."""
    def agreeing() -> list[str] | None:
        healthy: list[str] = engine.run("docker ps --quiet --filter health=healthy").split()
        is_settled: bool = len(healthy) == count and all(
            engine.succeeds(f"docker exec {one} grapevine health --members {count}") for one in healthy)
        return healthy if is_settled else None

    return until(agreeing, f"{count} agents form a cluster")


def address_of(engine: Engine, container: str) -> str:
    template: str = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
    return engine.run(f"docker inspect --format '{template}' {container}")


def check_redis(engine: Engine, containers: list[str]) -> None:
    (url,) = re.findall(r"`(redis://.*?)`", section("deploy.md", "Docker Compose"))
    url = filled(url, {"PASSWORD": engine.run("cat password")})
    client: str = f"docker run --rm --init --network {NETWORK} {APPLICATION} redis-cli --no-auth-warning -u"
    assert engine.run(f"{client} {url} ping") == "PONG"
    # The service's name may lead to any replica.
    first, last = (filled(url, {"gossip": address_of(engine, one)}) for one in containers[:2])
    engine.start("subscriber", f"exec {client} {last} subscribe chat")
    count: str = f"{client} {first} pubsub numsub chat"
    until(lambda: engine.run(count).split() == ["chat", "1"], "the subscriber is counted")
    engine.run(f"{client} {first} publish chat hello")
    until(lambda: "hello" in engine.log("subscriber"), "the message arrives")


def start_prometheus(engine: Engine, job: str) -> Prometheus:
    (WORK / "prometheus.yml").write_text(configuration(yaml.safe_load(job), "/alerts.yml"))
    container: str = engine.run(f"""
        docker run --detach --network {NETWORK} --volume {TOOLS}/conda/bin/prometheus:/prometheus:ro \\
          --volume {WORK}/prometheus.yml:/prometheus.yml:ro --volume {RULES}:/alerts.yml:ro {APPLICATION} \\
          /prometheus --config.file /prometheus.yml --storage.tsdb.path /tmp/series""")
    return Prometheus(f"{address_of(engine, container)}:9090")


def test_a_compose_service_is_a_monitored_cluster_that_survives_a_crash_and_a_reboot(engine: Engine) -> None:
    file, secrets, commands, job = blocks("deploy.md", "Docker Compose")
    (WORK / "compose.yaml").write_text(file)
    engine.run(secrets)
    output: str = engine.run(commands)
    assert output.splitlines()[-1].startswith("green"), output
    containers: list[str] = agents(engine, 5)
    members: str = engine.run("docker compose exec gossip grapevine members")
    assert all(one in members for one in containers), members
    log: str = engine.run(f"docker logs {containers[0]}")
    assert re.search(r"(?m)^\d{4}-\d\d-\d\d\S+ +info ", log), log
    check_redis(engine, containers)

    published: str = engine.run("docker compose port gossip 7980")
    assert published.startswith("127.0.0.1:")
    with urllib.request.urlopen(f"http://{published}/metrics", timeout=60) as response:
        assert b"\ngrapevine_up 1\n" in response.read()
    prometheus: Prometheus = start_prometheus(engine, job)
    prometheus.await_cluster(5)

    inspect: str = f"docker inspect {containers[0]} --format"
    os.kill(int(engine.run(f"{inspect} '{{{{.State.Pid}}}}'")), signal.SIGKILL)
    until(lambda: engine.run(f"{inspect} '{{{{.RestartCount}}}}'") == "1", "Docker restarts the agent")
    agents(engine, 5)
    assert engine.run(f"docker exec {containers[0]} grapevine tuples get colour") == "green"
    prometheus.await_cluster(5)
    until(prometheus.is_quiet, "no alert is pending")
    assert not prometheus.ever_fired(), prometheus.ever_fired()

    engine.restart()
    agents(engine, 5)
