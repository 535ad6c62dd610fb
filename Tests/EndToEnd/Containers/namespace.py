"""What an operator has for one test: a Kubernetes namespace, and a shell in a folder with the manifests."""

import contextlib
import itertools
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from Bed import ROOT, Record
from cluster import Cluster
from Recipes.pages import blocks, filled
from sandbox import WORK
from shell import Shell, until

NUMBERS: Iterator[int] = itertools.count(1)


class Pod:
    """A pod with an agent, as the API server described it at one moment."""

    def __init__(self, shell: Shell, record: Record) -> None:
        self._shell: Shell = shell
        self.record: Record = record
        self.name: str = record["metadata"]["name"]
        status: Record = record["status"]
        self.addresses: list[str] = [entry["ip"] for entry in status.get("podIPs", [])]
        self.is_ready: bool = any(
            (one["type"], one["status"]) == ("Ready", "True") for one in status.get("conditions", []))
        containers: list[Record] = [
            *status.get("initContainerStatuses", []), *status.get("containerStatuses", [])]
        self._agent: Record = next((one for one in containers if one["name"] == "agent"), {})
        self.is_running: bool = "running" in self._agent.get("state", {})
        self.restarts: int = self._agent.get("restartCount", 0)

    def now(self) -> "Pod":
        return Pod(self._shell, json.loads(self._shell.run(f"kubectl get pod {self.name} -o json")))

    def grapevine(self, words: str) -> tuple[int, str]:
        """Runs a command of `grapevine` in the agent's container."""
        return self._shell.attempt(f"kubectl exec {self.name} -c agent -- grapevine {words}")

    def in_application(self, command: str) -> str:
        """Returns the command line that runs a shell command in the application's container."""
        return f"kubectl exec -i {self.name} -c server -- sh -c '{command}'"

    def redis(self, words: str) -> str:
        """Returns the command line with which the application sends a Redis command to its sidecar."""
        return self.in_application(f"redis-cli -u $REDIS_URL {words}")

    def agent_process(self) -> int:
        """Returns the ID of the agent's process in the sandbox."""
        container: str = self.now()._agent["containerID"].split("/")[-1]
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                is_agent: bool = (process / "cmdline").read_text().startswith("/usr/bin/grapevine\0agent\0")
                if is_agent and container in (process / "cgroup").read_text():
                    return int(process.name)
        raise AssertionError(f"{self.name} runs no agent")

    def signal_agent(self, number: int) -> None:
        os.kill(self.agent_process(), number)


class Namespace(Shell):
    """It enforces the Pod Security level `restricted`. Leaving the `with` block deletes its pods."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster: Cluster = cluster
        self.name: str = f"test-{next(NUMBERS)}"
        super().__init__(WORK / self.name, f"export KUBECONFIG={WORK}/{self.name}/kubeconfig")
        Shell().run(f"mkdir {self.name}; cp -r kubeconfig {ROOT}/Kubernetes {self.name}")
        self.run(f"""
            kubectl create namespace {self.name}
            kubectl label namespace {self.name} pod-security.kubernetes.io/enforce=restricted
            kubectl config set-context --current --namespace {self.name}""")
        until(lambda: self.succeeds("kubectl get serviceaccount default"), "the namespace accepts pods")

    def __enter__(self) -> "Namespace":
        return self

    def __exit__(self, kind: Any, error: BaseException | None, trace: Any) -> None:
        if error:
            error.add_note(self.attempt("""
                kubectl get pods -o wide; kubectl get events --field-selector type=Warning
                for pod in $(kubectl get pods -o name); do
                  kubectl logs --prefix --tail 15 -c agent $pod || :
                done""")[1])
        self.run(f"kubectl delete namespace {self.name} --wait=false")

    # The page's recipes.

    def follow(self, heading: str, block: int = 0, replacing: dict[str, str] | None = None) -> str:
        """Runs a code block of Docs/kubernetes.md."""
        return self.run(filled(blocks("kubernetes.md", heading)[block], replacing or {}))

    def deploy_sidecars(self, replicas: int = 3) -> list[Pod]:
        self.run(f"sed -i 's/replicas: 3/replicas: {replicas}/' Kubernetes/sidecar.yaml")
        self.follow("Beside your servers", replacing={"--members 3": f"--members {replicas}"})
        return self._write_tuple(replicas)

    def deploy_deployment(self) -> list[Pod]:
        self.follow("Deploy", replacing={"statefulset": "deployment"})
        return self._write_tuple(3)

    def deploy_statefulset(self) -> list[Pod]:
        for ordinal in range(3):
            self._provide_volume(f"data-grapevine-{ordinal}")
        self.follow("Deploy")
        return self._write_tuple(3)

    def _provide_volume(self, claim: str) -> None:
        """Stands in for a provisioner, with a folder that looks like a new file system."""
        (self.folder / claim / "lost+found").mkdir(parents=True, mode=0o700)
        node: Record = {"key": "kubernetes.io/hostname", "operator": "In", "values": [self.cluster.node.name]}
        self.run("kubectl apply -f -", input=json.dumps({
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"{self.name}-{claim}"},
            "spec": {
                "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"],
                "local": {"path": str(self.folder / claim)},
                "claimRef": {"namespace": self.name, "name": claim},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}},
            },
        }))

    def _write_tuple(self, count: int) -> list[Pod]:
        assert self.pods()[0].grapevine("tuples put schema 42")[0] == 0
        return self.agree(count)

    def subscribe(self, pod: Pod, channel: str) -> None:
        """Starts a Redis subscriber in a pod. `log("subscriber")` returns what it has received."""
        self.start("subscriber", "exec " + pod.redis(f"subscribe {channel}"))
        count: str = self.pods()[0].redis(f"pubsub numsub {channel}")
        until(lambda: self.run(count).split() == [channel, "1"], "the subscriber is counted")

    # The state.

    def pods(self) -> list[Pod]:
        return [Pod(self, record) for record in json.loads(self.run("kubectl get pods -o json"))["items"]]

    def agree(self, count: int) -> list[Pod]:
        """Waits until exactly `count` pods run, form one cluster, and have the tuple of the first deploy."""
        def agreeing() -> list[Pod] | None:
            pods: list[Pod] = self.pods()
            # A pod that serves alone also warns on standard error that the value may be stale.
            is_settled: bool = len(pods) == count and all(
                pod.is_ready and pod.grapevine(f"health --members {count}")[0] == 0
                and pod.grapevine("tuples get schema 2>/dev/null") == (0, "42") for pod in pods)
            return pods if is_settled else None

        return until(agreeing, f"{count} pods form a cluster and have the tuple")
