"""The section "Monitor" of Docs/kubernetes.md: which alerts a real Prometheus raises, and for how long."""

import signal
import urllib.error
import urllib.request

import yaml
from Bed import Record
from cluster import Cluster
from namespace import Namespace, Pod
from prometheus import scraping
from Recipes.pages import blocks
from shell import never, until

# Seconds in which agents must have forgotten a failed pod: `--forget-after`, and time to spare.
FORGETTING: int = 480


def targets_of_pod_monitor(pods: list[Pod]) -> set[str]:
    """Returns the addresses that the page's PodMonitor selects by its labels and its port name."""
    monitor: Record = yaml.safe_load(blocks("kubernetes.md", "Monitor")[0])["spec"]
    labels: dict[str, str] = monitor["selector"]["matchLabels"]
    (endpoint,) = monitor["podMetricsEndpoints"]
    return {
        f"{pod.addresses[0]}:{port['containerPort']}"
        for pod in pods if labels.items() <= pod.record["metadata"]["labels"].items()
        for container in pod.record["spec"]["initContainers"] + pod.record["spec"]["containers"]
        for port in container.get("ports", []) if port["name"] == endpoint["port"]
    }


def status_of(url: str) -> int:
    try:
        with urllib.request.urlopen(url, timeout=60) as response:
            return int(response.status)
    except urllib.error.HTTPError as error:
        return error.code


def test_a_replaced_pod_raises_no_lasting_alert(cluster: Cluster) -> None:
    with Namespace(cluster) as space, scraping(space) as prometheus:
        pods: list[Pod] = space.deploy_sidecars()
        prometheus.await_cluster(3)
        targets: set[str] = {labels["instance"] for labels in prometheus.query("up")}
        assert targets == targets_of_pod_monitor(pods)
        for path in "/", "/api/tuples", "/api/events":
            assert {status_of(f"http://{target}{path}") for target in targets} == {404}

        space.run("kubectl rollout restart deployment/web; kubectl rollout status deployment/web")
        evicted: Pod = space.agree(3)[0]
        # Like a pod that its kubelet evicts, a pod beyond its deadline stays listed with its address.
        space.run(f"""
            kubectl patch pod {evicted.name} --patch '{{"spec": {{"activeDeadlineSeconds": 1}}}}'
            kubectl wait pod {evicted.name} --for 'jsonpath={{.status.phase}}=Failed' --timeout 240s""")
        until(lambda: not prometheus.query(f'up{{pod="{evicted.name}"}}'), "the stopped pod is no target")
        prometheus.await_cluster(3)
        until(prometheus.is_quiet, "no alert is pending after a deploy and an eviction")
        assert not prometheus.ever_fired(), prometheus.ever_fired()
        space.run(f"kubectl delete pod {evicted.name}")

        # A frozen agent cannot tell the other agents that it leaves.
        victim: Pod = space.agree(3)[0]
        victim.signal_agent(signal.SIGSTOP)
        space.run(f"kubectl delete pod {victim.name} --grace-period=1")
        space.agree(3)
        until(prometheus.firing, "the dead pod is reported")
        until(prometheus.is_quiet, "the alert about the dead pod ends", FORGETTING)
        assert prometheus.ever_fired() == {"GrapevineMemberFailed"}, prometheus.ever_fired()


def test_an_isolated_pod_raises_an_alert_until_it_rejoins_and_is_not_restarted(cluster: Cluster) -> None:
    with Namespace(cluster) as space, scraping(space) as prometheus:
        pod, other, _ = space.deploy_sidecars()
        prometheus.await_cluster(3)
        assert pod.grapevine("tuples put obsolete 1")[0] == 0
        space.subscribe(other, "chat")
        with cluster.isolated(pod.addresses):
            alerts: list[dict[str, str]] = until(
                lambda: prometheus.query('ALERTS{alertname="GrapevineAgentCutOff", alertstate="firing"}'),
                "the isolated pod is reported")
            assert [labels["pod"] for labels in alerts] == [pod.name]
            assert not space.succeeds(blocks("kubernetes.md", "Verify the cluster")[0])
            assert other.grapevine("tuples remove obsolete")[0] == 0
            until(
                lambda: len(prometheus.query('grapevine_members{status="failed"} > 0')) == 1,
                "the other pods have forgotten the isolated pod", FORGETTING)
            never(
                lambda: any(
                    name not in prometheus.firing()
                    for name in ("GrapevineClusterSplit", "GrapevineAgentCutOff")),
                "an alert ends", 30)
            space.run(pod.redis("publish chat delayed"))
        assert [one.restarts for one in space.agree(3)] == [0, 0, 0]
        # The short `--forget-after` loses neither a message nor a removal.
        until(lambda: "delayed" in space.log("subscriber"), "the isolated pod's message arrives")
        until(lambda: pod.grapevine("tuples get obsolete")[0] == 3, "the removal reaches the isolated pod")
        until(prometheus.is_quiet, "all alerts end")
