"""The cluster's only node: containerd and a kubelet, in a second set of namespaces inside the sandbox."""

import json
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

from images import APPLICATION
from sandbox import FENCE, TOOLS, UNSHARE, WORK, move_into_groups
from shell import Shell, until

# By IP version: the address of the control plane, that of the node, and the range of the pods.
CONTROL_PLANE: dict[str, str] = {"4": "10.77.0.1", "6": "fd77::1"}
NODE: dict[str, str] = {"4": "10.77.0.11", "6": "fd77::11"}
PODS: dict[str, str] = {"4": "10.78.1.0/24", "6": "fd78:1::/64"}
HOME: Path = WORK / "node"

# With `protectKernelDefaults`, the kubelet changes no kernel setting, but insists on these values.
# It is shown plain files in their place.
EXPECTED_SETTINGS: dict[str, int] = {
    "vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000, "kernel/keys/root_maxbytes": 25_000_000,
}


class Node:
    """A node whose pods have an address of each IP version in `families`, such as "46"."""

    name: str = "node"

    def __init__(self, families: str, archives: Sequence[Path]) -> None:
        self._families: str = families
        for folder in "lib", "log", "cni":
            (HOME / folder).mkdir(parents=True)
        self._configure_runtime()
        self._configure_kubelet()
        (HOME / "start").write_text(self._start_script(archives))
        shell = Shell()
        self._process: subprocess.Popen[bytes] = shell.start(
            "node", move_into_groups("node") + f"exec {UNSHARE} bash -e {HOME}/start")
        network: str = f"/proc/{self._process.pid}/ns/net"
        until(lambda: os.readlink(network) != os.readlink("/proc/self/ns/net"), "the node has its namespaces")
        shell.run(f"""
            ip link add node master switch up type veth peer name eth0 netns {self._process.pid}
            ip route add {PODS["4"]} via {NODE["4"]}
            ip route add {PODS["6"]} via {NODE["6"]}""")

    def filter(self, rules: str) -> None:
        """Runs commands of nft(8) in the node's network."""
        Shell().run(f"nsenter --target {self._process.pid} --net nft -f -", input=rules)

    def _configure_runtime(self) -> None:
        ranges: list[list[dict[str, str]]] = [[{"subnet": PODS[family]}] for family in self._families]
        (HOME / "cni/pods.conflist").write_text(json.dumps({
            "cniVersion": "1.0.0", "name": "pods",
            "plugins": [{
                "type": "bridge", "bridge": "cni0", "isDefaultGateway": True,
                "ipam": {"type": "host-local", "ranges": ranges},
            }],
        }))
        (HOME / "containerd.toml").write_text(f"""
            version = 2
            [plugins."io.containerd.grpc.v1.cri"]
            sandbox_image = "{APPLICATION}"
            restrict_oom_score_adj = true
            disable_apparmor = true
            cni = {{ bin_dir = "{TOOLS}/debian/usr/lib/cni", conf_dir = "{HOME}/cni" }}
            [plugins."io.containerd.internal.v1.opt"]
            path = "/run/opt"
            """)

    def _configure_kubelet(self) -> None:
        (HOME / "kubelet.json").write_text(json.dumps({
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "clusterDNS": [CONTROL_PLANE[self._families[0]]], "clusterDomain": "cluster.local",
            "resolvConf": "", "authorization": {"mode": "AlwaysAllow"},
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            # The kubelet must not change the kernel, lower its OOM score, or react to this machine's load.
            "protectKernelDefaults": True, "oomScoreAdj": int(Path("/proc/self/oom_score_adj").read_text()),
            "failSwapOn": False, "makeIPTablesUtilChains": False, "volumePluginDir": "/run/flex",
            "evictionHard": {"memory.available": "0%"}, "imageGCHighThresholdPercent": 100,
            "localStorageCapacityIsolation": False,
        }))

    def _start_script(self, archives: Sequence[Path]) -> str:
        settings: str = "\n".join(
            f"echo {value} >{HOME}/{Path(name).name}; mount --bind {HOME}/{Path(name).name} /proc/sys/{name}"
            for name, value in EXPECTED_SETTINGS.items())
        addresses: str = ",".join(NODE[family] for family in self._families)
        return f"""{FENCE}
            {settings}
            hostname {self.name}
            mount --bind {HOME}/lib /var/lib
            mount --bind {HOME}/log /var/log
            for folder in /run/containerd /run/netns; do mkdir -p $folder; mount -t tmpfs tmpfs $folder; done
            mount --make-rshared /
            until ip link set eth0 up 2>/dev/null; do sleep 0.1; done
            sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
            ip address add {NODE["4"]}/24 dev eth0
            ip address add {NODE["6"]}/64 dev eth0 nodad
            containerd --config {HOME}/containerd.toml >{WORK}/containerd.log 2>&1 &
            for archive in {" ".join(map(str, archives))}; do ctr -n k8s.io images import $archive; done
            kubelet --config {HOME}/kubelet.json --kubeconfig {WORK}/kubeconfig --node-ip {addresses} &
            exec tini-static -- sleep infinity
            """
