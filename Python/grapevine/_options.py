"""The keywords of `start`, as options of the agent."""

import contextlib
import re
from collections.abc import Iterable, Mapping
from pathlib import Path

# The words of the command line for each keyword.
Options = dict[str, list[str]]

# The keywords in which calls that share an agent may differ.
CHANGEABLE: tuple[str, ...] = ("join", "tag", "topic", "log_level")


def parse(keywords: Mapping[str, object]) -> Options:
    """Turns `join=[A, B]`, `tag={KEY: VALUE}` and `compress=True` into the agent's options of these names."""
    options: Options = {}
    for name, given in keywords.items():
        if isinstance(given, Mapping):
            given = [f"{key}={value}" for key, value in given.items()]
        options[name] = [
            "--" + name.replace("_", "-") + ("" if value is True else f"={value}")
            for value in (given if isinstance(given, (list, tuple, set)) else [given])
            if value is not None and value is not False]
    return options


def address(keywords: Mapping[str, object]) -> tuple[str, int]:
    """Returns the host and the port to bind. The port is 0 unless it is fixed."""
    bind: str = str(keywords.get("bind") or "")
    if not bind and keywords.get("config"):
        # The agent reports a file that it cannot use.
        with contextlib.suppress(OSError, ValueError, IndexError):
            bind = re.findall(r"(?m)^\s*bind[ \t]+(\S+)", Path(str(keywords["config"])).read_text())[-1]
    host, _, port = bind.rpartition(":")
    return host, int(port) if port.isdecimal() and not bind.startswith("unix:") else 0


def config_text(words: Iterable[str], directory: str) -> str:
    """Returns the content of the `--config` files of a command line."""
    texts: list[str] = []
    for word in words:
        if word.startswith("--config="):
            with contextlib.suppress(OSError, ValueError):
                texts.append(Path(directory, word.partition("=")[2]).read_text("utf-8-sig"))
    return "\n".join(texts)


def effective(options: Options, directory: str) -> dict[str, str]:
    """Returns the last value of each option by its keyword, including the options of `config`."""
    lines: list[tuple[str, str]] = re.findall(
        r"(?m)^[ \t]*(?:--)?([a-z-]+)[ \t=]+(.*\S)", config_text(options.get("config", []), directory))
    values: dict[str, str] = {name.replace("-", "_"): value.strip("\"'“”„") for name, value in lines}
    return values | {name: words[-1].partition("=")[2] for name, words in options.items() if words}


def conflict(running: Options, wanted: Options) -> str:
    """Describes the differences that prevent sharing an agent; empty if there is none."""
    ignored: Options = dict.fromkeys(CHANGEABLE, [])
    return difference(running | ignored, wanted | ignored)


def difference(running: Options, wanted: Options) -> str:
    """Describes the keywords that differ; empty if none does."""

    def shown(options: Options, name: str) -> str:
        return ", ".join(sorted(word.partition("=")[2] or "set" for word in options.get(name, []))) or "unset"

    return "; ".join(
        f"{name} is {shown(running, name)} there, and {shown(wanted, name)} here"
        for name in sorted({*running, *wanted})
        if sorted(running.get(name, [])) != sorted(wanted.get(name, [])))
