"""A real Prometheus that scrapes agents and evaluates Monitoring/alerts.yml, in real time."""

import contextlib
import itertools
import json
import subprocess
import urllib.parse
import urllib.request
from collections.abc import Iterator

import yaml
from Bed import ROOT, Record
from namespace import Namespace
from Recipes.pages import blocks, filled
from sandbox import WORK
from shell import until

PORTS: Iterator[int] = itertools.count(9090)
RULES: str = f"{ROOT}/Monitoring/alerts.yml"


def configuration(jobs: Record, rules: str = RULES) -> str:
    """Completes a page's `scrape_configs`. JSON is also YAML."""
    intervals: Record = {"scrape_interval": "5s", "evaluation_interval": "5s"}
    return json.dumps({"global": intervals, "rule_files": [rules], **jobs})


class Prometheus:
    """The HTTP API of a server (prometheus.io/docs/prometheus/latest/querying/api)."""

    def __init__(self, address: str) -> None:
        self._address: str = address
        until(self._is_ready, "Prometheus is ready")

    def _is_ready(self) -> bool:
        with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{self._address}/-/ready"):
            return True
        return False

    def query(self, expression: str) -> list[dict[str, str]]:
        """Returns the labels of each series in the result."""
        url: str = f"http://{self._address}/api/v1/query?query={urllib.parse.quote(expression)}"
        with urllib.request.urlopen(url, timeout=60) as response:
            return [series["metric"] for series in json.load(response)["data"]["result"]]

    def await_cluster(self, count: int) -> None:
        """Waits until there are exactly `count` targets, and each reports that many live members."""
        agreeing: str = f'grapevine_members{{status="alive"}} == {count}'
        until(
            lambda: len(self.query("up")) == len(self.query(agreeing)) == count,
            f"Prometheus scrapes a cluster of {count}")

    def firing(self) -> set[str]:
        return {labels["alertname"] for labels in self.query('ALERTS{alertstate="firing"}')}

    def ever_fired(self) -> set[str]:
        expression: str = 'last_over_time(ALERTS{alertstate="firing"}[1h])'
        return {labels["alertname"] for labels in self.query(expression)}

    def is_quiet(self) -> bool:
        """Whether no alert is firing or pending."""
        return not self.query("ALERTS")


@contextlib.contextmanager
def scraping(space: Namespace, label: str = "gossip=web") -> Iterator[Prometheus]:
    """Runs a server with the job of Docs/kubernetes.md."""
    job: str = blocks("kubernetes.md", "Monitor")[1]
    jobs: Record = yaml.safe_load(filled(job, {"[default]": f"[{space.name}]", "gossip=web": label}))
    # This server runs in no pod, so it has no service account.
    jobs["scrape_configs"][0]["kubernetes_sd_configs"][0]["kubeconfig_file"] = f"{WORK}/kubeconfig"
    (space.folder / "prometheus.yml").write_text(configuration(jobs))
    address: str = f"127.0.0.1:{next(PORTS)}"
    server: subprocess.Popen[bytes] = space.start("prometheus", f"""
        exec prometheus --config.file prometheus.yml --storage.tsdb.path series \\
          --web.listen-address {address}""")
    try:
        yield Prometheus(address)
    finally:
        server.kill()
        server.wait()
