"""The recipes of Docs/kubernetes.md: the image, started as the manifests say."""

import json
import re
import shlex
import subprocess

from machines import Network, never, until
from pages import ROOT, blocks, manifests

# What `kubectl` does for the page's commands. The state of a pod is in the shared directory.
KUBECTL = """
kubectl() {{
  case $1 in
    create) mkdir -p {shared}/secrets/$4 && cp "$6" {shared}/secrets/$4 ;;
    apply) shift; printf '%s\\n' "$@" | grep -vx -- -f >{shared}/applied ;;
    exec) [ "$2" != -i ] && exec </dev/null || shift; bash {shared}/$2.exec "${{@:4}}" ;;
  esac
}}
grapevine() {{ {program} "$@"; }}
cd {shared}
"""


def agent_of(pod):
    return next(one for one in pod.get("initContainers", []) + pod["containers"] if one["name"] == "agent")


class Pod:
    """A container with a read-only root, the manifest's user, volumes, variables and arguments."""

    def __init__(self, cluster, name, number):
        self.name, self.number, shared = name, number, cluster.network.directory
        self.space, self.log = cluster.network.connect(number), shared / f"{name}.log"
        pod = cluster.object["spec"]["template"]["spec"]
        container, root = agent_of(pod), cluster.image / "rootfs"
        security = pod["securityContext"] | container["securityContext"]
        variables = {entry["name"]: entry.get("value", name) for entry in container["env"]}
        settings = json.loads((cluster.image / "config.json").read_text())["process"]["env"]
        enter = shlex.join(
            [
                "env",
                "-i",
                *settings,
                *(f"{key}={value}" for key, value in variables.items()),
                "/usr/sbin/chroot",
                f"--userspec={security['runAsUser']}:{security['runAsGroup']}",
                str(root),
            ]
        )
        steps = [
            f"mount --bind -o ro {root} {root}",
            f"mount -t proc proc {root}/proc",
            f"mount --rbind /dev {root}/dev",
            f"mount --bind {cluster.network.hosts} {root}/etc/hosts",
        ]
        for mount in container["volumeMounts"]:
            volume = next((one for one in pod["volumes"] if one["name"] == mount["name"]), {})
            source, target = (
                shared / f"{mount['name']}-{name}-{number if volume else 'claim'}",
                mount["mountPath"],
            )
            steps.append(f"mkdir -p -m 2775 {source}")
            # The kubelet keeps a secret in memory, with mode 644 unless the manifest sets another.
            if "secret" in volume:
                steps.append(
                    f"mount -t tmpfs none {source}\n"
                    f"install -m 644 -t {source} {shared}/secrets/{volume['secret']['secretName']}/*"
                )
            steps += [
                f"chgrp -R {security['fsGroup']} {source}",
                f"mount --bind {'-o ro' * mount.get('readOnly', False)} {source} {root}{target}",
            ]
        self.space.run("\n".join(steps))
        self.enter = enter
        (shared / f"{name}.exec").write_text(f'exec {shlex.join(self.space.enter)} {enter} "$@"\n')
        probe = container.get("startupProbe") or container["readinessProbe"]
        self.probe = shlex.join(probe["exec"]["command"])
        words = [
            re.sub(r"\$\((\w+)\)", lambda found: variables[found[1]], word)
            for word in container["command"] + container["args"]
        ]
        self.process = self.space.start(
            f"echo $$ >{shared}/{name}.pid; exec {enter} {shlex.join(words)} >>{self.log} 2>&1"
        )
        self.stop_command = f"kill $(cat {shared}/{name}.pid)"

    def attempt(self, command):
        return self.space.attempt(f"{self.enter} {command}")

    def is_ready(self):
        return self.attempt(self.probe)[0] == 0

    def get(self, key):
        return self.attempt(f"grapevine tuples get {key} 2>/dev/null")[1]

    def stop(self):
        self.space.run(self.stop_command)
        assert self.process.wait(90) == 0
        self.space.run("ip link delete eth0")


class Cluster:
    """The pods of one manifest, and the names that its service gives them."""

    def __init__(self, network, packages, kind="statefulset"):
        self.network, self.image, self.pods, self.count = network, packages.image, {}, 10
        self.prelude = KUBECTL.format(
            shared=network.directory, program=self.image / "rootfs/usr/bin/grapevine"
        )
        heading = "Beside your servers" if kind == "sidecar" else "Deploy"
        self.follow(blocks("kubernetes.md", heading)[0].replace("statefulset", kind))
        applied = (network.directory / "applied").read_text().split()
        self.service, self.object = [one for path in applied for one in manifests((ROOT / path).name)][:2]
        assert agent_of(self.object["spec"]["template"]["spec"])["image"].endswith(":" + packages.version)

    def follow(self, text):
        """Runs a block as the operator, who is outside of all pods."""
        done = subprocess.run(["bash", "-ec", self.prelude + text], capture_output=True, text=True)
        assert done.returncode == 0, f"{text}\n{done.stdout}{done.stderr}"
        return done.stdout

    def start(self, *ordinals):
        for ordinal in ordinals:
            self.count += 1
            self.pods[ordinal] = Pod(self, f"{self.object['metadata']['name']}-{ordinal}", self.count)
            self.publish()

    def stop(self, *ordinals):
        for ordinal in ordinals:
            self.pods.pop(ordinal).stop()
            self.publish()

    def publish(self):
        service = self.service["metadata"]["name"]
        names = {service: [pod.number for pod in self.pods.values()]}
        if self.object["spec"].get("serviceName") == service:
            names |= {f"{pod.name}.{service}": [pod.number] for pod in self.pods.values()}
        self.network.name(names)

    def agree(self, key, value):
        members = f"grapevine health --members {len(self.pods)}"
        until(
            lambda: all(pod.attempt(members)[0] == 0 and pod.get(key) == value for pod in self.pods.values()),
            f"all pods have {key}",
        )

    def begin(self):
        self.start(*range(self.object["spec"]["replicas"]))
        until(lambda: all(pod.is_ready() for pod in self.pods.values()), "all pods are ready")
        assert self.pods[0].attempt("grapevine tuples put schema 42")[0] == 0
        self.agree("schema", "42")


def test_a_pod_with_an_empty_volume_waits_for_pending_ones_and_one_with_tuples_serves_alone(packages):
    with Network() as network:
        cluster = Cluster(network, packages)
        cluster.begin()
        cluster.stop(0, 1, 2)
        cluster.follow("rm -r data-grapevine-0-claim")
        cluster.start(0)
        never(cluster.pods[0].is_ready, "the empty pod is ready", 35)
        assert cluster.pods[0].attempt("grapevine tuples put --if-absent schema 1")[0] == 1
        cluster.stop(0)
        cluster.start(2)
        cluster.agree("schema", "42")
        cluster.start(0, 1)
        cluster.agree("schema", "42")


def test_a_backup_gets_out_of_pods_with_both_families_and_into_others_with_another_key(packages):
    backup, restore = blocks("kubernetes.md", "Back up and restore")
    with Network("46") as network, Network("6") as other:
        cluster = Cluster(network, packages)
        cluster.begin()
        cluster.follow(backup + f"cp tuples.backup {other.directory}")
        cluster.stop(0)
        cluster.follow(f"! (\n{backup})\ncmp tuples.backup {other.directory}/tuples.backup")
        new = Cluster(other, packages)
        new.begin()
        new.pods[1].attempt("grapevine tuples remove schema")
        until(lambda: new.pods[0].attempt("grapevine tuples get schema")[0] == 3, "the removal arrives")
        assert "1 tuple was written" in new.follow(restore)
        new.agree("schema", "42")


def test_a_deployment_keeps_its_tuples_through_an_update_and_its_messages_out_of_the_log(packages):
    with Network("46") as network:
        cluster = Cluster(network, packages, "deployment")
        cluster.begin()
        for old in range(3):
            cluster.start(old + 3)
            until(cluster.pods[old + 3].is_ready, "the new pod is ready")
            cluster.stop(old)
        cluster.agree("schema", "42")
        code, text = cluster.pods[3].attempt("grapevine send --count 10s confidential")
        assert code == 0, text
        cluster.stop(3, 4, 5)
        assert not any("confidential" in log.read_text() for log in network.directory.glob("*.log"))


def test_redis_clients_in_pods_with_the_sidecar_hear_each_other(packages):
    with Network("46") as network:
        cluster = Cluster(network, packages, "sidecar")
        cluster.begin()
        server, = cluster.object["spec"]["template"]["spec"]["containers"]
        cli, heard = f"redis-cli -u {server['env'][0]['value']}", network.directory / "heard"
        cluster.pods[2].space.start(f"exec {cli} subscribe chat >{heard}")
        count = f"{cli} pubsub numsub chat"
        until(lambda: cluster.pods[0].space.run(count).split() == ["chat", "1"], "the subscriber is counted")
        cluster.pods[0].space.run(f"{cli} publish chat hello")
        until(lambda: "hello" in heard.read_text(), "the message arrives")
        # The application's container has another user, and the pod's fsGroup.
        pod = cluster.pods[0]
        own = pod.enter.replace("--userspec=7946:7946", "--userspec=1234:1234 --groups=7946")
        assert own != pod.enter
        assert pod.space.run(f"{own} grapevine tuples hold own up -- grapevine tuples get own") == "up"
        assert "only for the agent's user" in pod.space.attempt(f"{own} grapevine leave 2>&1")[1]


def test_the_page_names_the_image_that_is_built_and_a_command_names_the_missing_shell(packages):
    assert f"oci-archive:out/{packages.archive.name} " in blocks("kubernetes.md", "Build the image")[0]
    with Network() as network:
        space, log = network.connect(1), network.directory / "agent.log"
        space.run(f"mount -t proc proc {packages.image}/rootfs/proc")
        agent = f"chroot --userspec=1234:1234 {packages.image}/rootfs grapevine agent --control none"
        space.start(f"{agent} --bind 127.0.0.1:7946 --on joined=true >{log} 2>&1")
        space.start(f"{agent} --bind 127.0.0.1:7947 --join 127.0.0.1:7946")
        until(lambda: log.exists() and "there is no /bin/sh" in log.read_text(), "the cause is logged")


def test_the_image_writes_to_its_directories_and_is_healthy_without_volumes(packages):
    with Network() as network:
        space, root = network.connect(1), network.directory / "root"
        space.run(f"cp -a {packages.image}/rootfs {root}; mount -t proc proc {root}/proc")
        enter = f"chroot --userspec=7946:7946 {root} grapevine"
        space.start(f"{enter} agent --data /var/lib/grapevine --redis unix:/run/grapevine/redis")
        until(lambda: space.succeeds(f"{enter} health"), "the agent is healthy")
        space.run(f"{enter} tuples put schema 42; redis-cli -s {root}/run/grapevine/redis ping")
        assert (root / "usr/share/doc/grapevine/libc6.txt").exists()
