"""The text that users get: the manual's blocks, and the manifests."""

import re
from pathlib import Path
from typing import Any

import yaml

ROOT: Path = Path(__file__).resolve().parents[3]


def section(page: str, heading: str) -> str:
    """Returns the text between a heading of a page and the next heading."""
    found, is_within, is_code = "", False, False
    for line in (ROOT / "Docs" / page).read_text().splitlines():
        is_code ^= line.startswith("```")
        if not is_code and re.match(r"#+ ", line):
            is_within = line.split(" ", 1)[1] == heading
        elif is_within:
            found += line + "\n"
    return found


def blocks(page: str, heading: str) -> list[str]:
    """Returns the code blocks of a section."""
    found: list[str] = re.split(r"(?m)^```.*\n", section(page, heading))[1::2]
    assert found, f"{page} has no block under {heading!r}"
    return found


def filled(text: str, values: dict[str, str]) -> str:
    """Replaces the placeholders of a page, each of which must be there."""
    for placeholder, value in values.items():
        assert placeholder in text, f"{placeholder!r} is not in {text!r}"
        text = text.replace(placeholder, value)
    return text


def manifests(name: str) -> list[Any]:
    """Returns the objects of a file in Kubernetes/."""
    return list(yaml.safe_load_all((ROOT / "Kubernetes" / name).read_text()))


def agent_container(name: str) -> Any:
    """Returns the agent's container in a file in Kubernetes/."""
    (pod,) = (one["spec"]["template"]["spec"] for one in manifests(name) if "template" in one["spec"])
    return next(one for one in pod.get("initContainers", []) + pod["containers"] if one["name"] == "agent")
