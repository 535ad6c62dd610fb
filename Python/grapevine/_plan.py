"""What the newest call of `start` wants from a shared agent, and the settings file that tells the agent.

The agent reads the file as a `--config`, and again at SIGHUP. The first line is a comment for the agent, and
holds the whole plan as JSON for the other processes.
"""

import json
import unicodedata
from typing import NamedTuple

from ._options import CHANGEABLE, Options

# The pairs that the agent's `SettingsFile` removes from a value that contains neither mark.
_QUOTES: tuple[str, ...] = ('""', "''", "“”", "„“")


class Plan(NamedTuple):
    options: Options
    # The command for restarts. If it is empty or missing, each process uses its own.
    program: str = ""
    # The path and the date of a command that has failed to replace the agent, and is not tried again.
    refused: str = ""

    @staticmethod
    def parse(text: str) -> "Plan | None":
        try:
            fields = json.loads(text.partition("\n")[0].removeprefix("#"))
            return Plan(fields["options"], fields["program"], fields["refused"])
        except (ValueError, KeyError):
            return None

    def text(self) -> str:
        lines: list[str] = [_line(word) for name in CHANGEABLE for word in self.options.get(name, [])]
        return f"# {json.dumps(self._asdict())}\n" + "".join(lines)


def command_line(options: Options, has_file: bool) -> Options:
    """Returns the options that an agent receives as arguments, because no settings file holds them."""
    return {
        name: [word for word in words if not (has_file and name in CHANGEABLE and _line(word))]
        for name, words in options.items() if name != "control"}


def _line(word: str) -> str:
    """Returns the line for `--NAME=VALUE`; empty if a settings file cannot express the value."""
    name, _, value = word.partition("=")
    # A combining mark would form one character with the opening quote.
    if value and value.isprintable() and not unicodedata.category(value[0]).startswith("M"):
        for opening, closing in ((pair[0], pair[1]) for pair in _QUOTES):
            if opening not in value and closing not in value:
                return f"{name} {opening}{value}{closing}\n"
    return ""
