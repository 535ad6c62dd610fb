"""A real Kubernetes: etcd, API server, scheduler, controllers, CoreDNS and one node.

There is no kube-proxy, so only headless services work. Nothing enforces NetworkPolicy objects. Instead, a
packet filter closes every port of the pods that Docs/kubernetes.md does not list.
"""

import contextlib
import re
import subprocess
from collections.abc import Iterator, Sequence

import images
from node import CONTROL_PLANE, Node
from Recipes.pages import blocks, filled, section
from sandbox import WORK
from shell import Shell, until

SERVICES: dict[str, str] = {"4": "10.96.0.0/24", "6": "fd96::/112"}
# Answers are cached for 30 s, as in many clusters. No query is forwarded.
COREFILE: str = f"""
cluster.local {{
  kubernetes {{
    kubeconfig {WORK}/kubeconfig sandbox
    ttl 30
  }}
  cache 30
  loadbalance
}}
. {{
  template ANY ANY {{
    rcode NXDOMAIN
  }}
}}
"""


class Cluster:
    """A cluster with the IP versions in `families`, such as "46". The first is the primary one."""

    def __init__(self, families: str) -> None:
        self._shell = Shell()
        self._start_api_server(families)
        images.install_command()
        # No registry runs, so the image goes into an archive under the name that the page gives it.
        command: str = blocks("kubernetes.md", "Build the image")[0]
        images.copy(filled(command, {"make image\n": "", "docker://": "docker-archive:grapevine.tar:"}))
        until(lambda: self._shell.succeeds("kubectl get --raw /readyz"), "the API server is ready")
        options: str = "--kubeconfig kubeconfig --leader-elect=false --secure-port 0"
        self._shell.start("scheduler", f"exec kube-scheduler {options}")
        self._shell.start(
            "controllers", f"exec kube-controller-manager {options} --flex-volume-plugin-dir /run/flex")
        (WORK / "Corefile").write_text(COREFILE)
        self._dns: subprocess.Popen[bytes] = self._shell.start("dns", "exec coredns -conf Corefile")
        self.node = Node(families, [images.application(), WORK / "grapevine.tar"])
        self._close_unlisted_ports()
        until(lambda: " Ready" in self._shell.run("kubectl get nodes"), "the node is ready")

    def _start_api_server(self, families: str) -> None:
        self._shell.run(f"""
            ip link add switch up type bridge
            ip address add {CONTROL_PLANE["4"]}/24 dev switch
            ip address add {CONTROL_PLANE["6"]}/64 dev switch nodad
            openssl genrsa -out accounts.key 2048
            echo 'sandbox,admin,1,"system:masters"' >tokens
            kubectl config set-cluster sandbox --server https://{CONTROL_PLANE["4"]}:6443 \\
              --insecure-skip-tls-verify
            kubectl config set-credentials admin --token sandbox
            kubectl config set-context sandbox --cluster sandbox --user admin
            kubectl config use-context sandbox""")
        etcd: str = "http://127.0.0.1:2379"
        self._shell.start("etcd", f"""
            exec etcd --data-dir /run/etcd --listen-client-urls {etcd} --advertise-client-urls {etcd}""")
        self._shell.start("api", f"""
            exec kube-apiserver --etcd-servers {etcd} --cert-dir certificates --token-auth-file tokens \\
              --advertise-address {CONTROL_PLANE[families[0]]} --endpoint-reconciler-type none \\
              --service-cluster-ip-range {",".join(SERVICES[family] for family in families)} \\
              --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \\
              --service-account-issuer https://{CONTROL_PLANE["4"]} \\
              --kubelet-preferred-address-types InternalIP""")

    def _close_unlisted_ports(self) -> None:
        """Filters all that pods send. The filter keeps no state, so replies pass by their source port."""
        rows: str = "".join(re.findall(r"(?m)^\|.*?\|", section("kubernetes.md", "Network policies")))
        rules: str = "".join(
            f"{protocol.lower()} {end} {port} accept; "
            for protocol, port in re.findall(r"(UDP|TCP) (\d+)", rows) for end in ("sport", "dport"))
        self.node.filter(f"""
            table bridge pods {{
                set isolated4 {{ type ipv4_addr; }}
                set isolated6 {{ type ipv6_addr; }}
                chain from_pods {{
                    type filter hook prerouting priority -200;
                    {rules} meta l4proto {{ tcp, udp }} drop;
                }}
                chain between_pods {{
                    type filter hook forward priority -200;
                    ip saddr @isolated4 drop; ip daddr @isolated4 drop;
                    ip6 saddr @isolated6 drop; ip6 daddr @isolated6 drop;
                }}
            }}""")

    @contextlib.contextmanager
    def isolated(self, addresses: Sequence[str]) -> Iterator[None]:
        """Drops the traffic between a pod and all other pods. DNS and Prometheus still reach the pod."""
        def change(verb: str) -> None:
            self.node.filter("".join(
                f"{verb} element bridge pods isolated{6 if ':' in address else 4} {{ {address} }}\n"
                for address in addresses))

        change("add")
        try:
            yield
        finally:
            change("delete")

    def cache_now(self, name: str) -> None:
        """Empties the DNS cache and looks up a name, whose answer then stays unchanged for 30 s."""
        self._dns.kill()
        self._dns.wait()
        self._dns = self._shell.start("dns", "exec coredns -conf Corefile")
        until(lambda: self._shell.succeeds(f"getent ahosts {name}"), f"{name} has an address")
