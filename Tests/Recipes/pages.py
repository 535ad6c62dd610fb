"""The text that users get: the manual's blocks, and the manifests."""

import re
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]


def blocks(page, heading):
    """Returns the code blocks between a heading of a page and the next heading."""
    found, block, is_within = [], None, False
    for line in (ROOT / "Docs" / page).read_text().splitlines():
        if line.startswith("```"):
            if block is not None and is_within:
                found.append("".join(block))
            block = [] if block is None else None
        elif block is not None:
            block.append(line + "\n")
        elif re.match(r"#+ ", line):
            is_within = line.split(" ", 1)[1] == heading
    assert found, f"{page} has no block under {heading!r}"
    return found


def filled(text, values):
    """Replaces the placeholders of a page, each of which must be there."""
    for placeholder, value in values.items():
        assert placeholder in text, f"{placeholder!r} is not in {text!r}"
        text = text.replace(placeholder, value)
    return text


def manifests(name):
    """Returns the objects of a file in Kubernetes/."""
    return list(yaml.safe_load_all((ROOT / "Kubernetes" / name).read_text()))
