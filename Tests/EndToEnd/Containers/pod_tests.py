"""The recipes of Docs/kubernetes.md: deploys, probes, keys and backups."""

import signal
import time
from pathlib import Path

from Bed import ROOT
from cluster import Cluster
from namespace import Namespace, Pod
from prometheus import scraping
from Recipes.pages import blocks
from shell import never, until

# Seconds that exceed both `--serve-alone-after` and the time in which the liveness probe gives up.
LONG_WAIT: int = 60


def test_applications_with_sidecars_hear_each_other_and_survive_a_new_key(cluster: Cluster) -> None:
    with Namespace(cluster) as space:
        first, _, last = space.deploy_sidecars()
        space.subscribe(last, "chat")
        space.run(first.redis("publish chat hello"))
        until(lambda: "hello" in space.log("subscriber"), "the message arrives")
        # The application runs as another user, who may use tuples but not stop the agent.
        program: str = (ROOT / "Tests/EndToEnd/Containers/use_socket.py").read_text()
        space.run(first.in_application("python3 -"), input=program)

        old: str = space.run("awk '$1 == \"seal\" { print $2 }' keys; rm keys")
        space.follow("Replace the key")
        new: str = space.run("awk '$1 == \"seal\" { print $2 }' new")
        for pod in space.agree(3):
            listed: str = pod.grapevine("keys list")[1]
            assert new in listed and old not in listed, listed
        space.follow("Verify the cluster")


def test_an_empty_pod_waits_for_absent_pods_and_a_pod_with_tuples_serves_alone(cluster: Cluster) -> None:
    def run_only(first: int, count: int) -> None:
        change: str = f'{{"spec": {{"ordinals": {{"start": {first}}}, "replicas": {count}}}}}'
        space.run(f"kubectl patch statefulset grapevine --patch '{change}'")

    def stop_all() -> None:
        run_only(0, 0)
        until(lambda: not space.pods(), "all pods have stopped")

    with Namespace(cluster) as space:
        space.deploy_statefulset()
        stop_all()
        space.run("find data-grapevine-0 -mindepth 1 -delete")
        run_only(0, 1)
        (empty,) = until(lambda: [pod for pod in space.pods() if pod.is_running], "the empty pod runs")
        never(lambda: (pod := empty.now()).is_ready or pod.restarts, "it is ready or restarted", LONG_WAIT)
        assert empty.grapevine("tuples put --if-absent schema 1")[0] == 1
        stop_all()
        run_only(2, 1)
        assert space.agree(1)[0].restarts == 0
        run_only(0, 3)
        space.agree(3)


def test_a_deployment_keeps_its_tuples_through_an_update_and_logs_no_messages(cluster: Cluster) -> None:
    with Namespace(cluster) as space, scraping(space, "app=grapevine") as prometheus:
        space.deploy_deployment()
        space.run("kubectl rollout restart deployment/grapevine; kubectl rollout status deployment/grapevine")
        pods: list[Pod] = space.agree(3)
        prometheus.await_cluster(3)
        code, output = pods[0].grapevine("send --count 10s confidential")
        assert code == 0, output
        assert not any("confidential" in space.run(f"kubectl logs {pod.name}") for pod in pods)
        freeze(pods[0])
        space.agree(3)


def freeze(pod: Pod) -> float:
    """Suspends an agent, and returns the seconds until the kubelet has restarted it."""
    start: float = time.monotonic()
    pod.signal_agent(signal.SIGSTOP)
    until(lambda: pod.now().restarts == 1, "the kubelet restarts the frozen agent")
    return time.monotonic() - start


def test_a_frozen_sidecar_is_restarted_but_not_while_it_starts_in_isolation(cluster: Cluster) -> str:
    with Namespace(cluster) as space:
        pod: Pod = space.deploy_sidecars(2)[0]
        with cluster.isolated(pod.addresses):
            seconds: float = freeze(pod)
            until(lambda: pod.grapevine("health")[0] == 0, "the new agent serves alone")
            never(lambda: pod.now().restarts > 1, "the isolated agent is restarted", LONG_WAIT)
        space.agree(2)
        return f"restarted after {seconds:.0f} s"


def test_a_sidecar_with_a_full_map_fits_its_memory_limit_while_it_is_scraped(cluster: Cluster) -> str:
    with Namespace(cluster) as space, scraping(space) as prometheus:
        pod: Pod = space.deploy_sidecars(2)[0]
        program: str = (ROOT / "Tests/EndToEnd/Containers/fill_agent.py").read_text()
        count = int(space.run(pod.in_application("python3 -"), input=program))
        until(lambda: len(prometheus.query(f"grapevine_tuples > {count}")) == 2, "both maps are full")
        peaks: list[int] = []
        for pod in space.pods():
            group = Path(f"/proc/{pod.agent_process()}/root/sys/fs/cgroup/memory")
            assert pod.restarts == 0 and "oom_kill 0" in (group / "memory.oom_control").read_text()
            peaks.append(int((group / "memory.max_usage_in_bytes").read_text()))
        return f"{count} tuples, at most {max(peaks) >> 20} MiB"


def test_two_quick_deploys_of_one_replica_outlast_the_dns_cache(cluster: Cluster) -> None:
    with Namespace(cluster) as space:
        space.deploy_sidecars(1)
        # The second new pod is told only the address of the original pod, which has left by then.
        cluster.cache_now(f"web-gossip.{space.name}.svc.cluster.local")
        for _ in range(2):
            space.run("kubectl rollout restart deployment/web; kubectl rollout status deployment/web")
        space.agree(1)


def test_a_backup_is_restored_into_a_cluster_with_another_key(cluster: Cluster) -> None:
    heading: str = "Back up and restore"
    with Namespace(cluster) as old, Namespace(cluster) as new:
        old.deploy_statefulset()
        old.follow(heading)
        old.run(f"cp tuples.backup {new.folder}; kubectl delete statefulset grapevine --cascade=foreground")
        assert not old.succeeds(blocks("kubernetes.md", heading)[0])
        old.run(f"cmp tuples.backup {new.folder}/tuples.backup")

        pods: list[Pod] = new.deploy_statefulset()
        assert pods[1].grapevine("tuples remove schema")[0] == 0
        until(lambda: pods[0].grapevine("tuples get schema")[0] == 3, "the removal arrives")
        assert "1 tuple was written" in new.follow(heading, block=1)
        new.agree(3)
        with scraping(new, "app=grapevine") as prometheus:
            prometheus.await_cluster(3)
