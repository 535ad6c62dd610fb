"""Judges the rows, and formats them as Markdown or JSON."""

import enum
import json
import math
from collections.abc import Iterable, Mapping

from Bed import Failure
from rows import Row, Target
from situations import Figure, Situation
from workers import Measurement, Outcome

UNITS = {
    Figure.GOODPUT: " Mbit/s",
    Figure.OVERHEAD: "×",
    Figure.DROPS: " %",
    Figure.TIME: " s",
    Figure.UPLOAD: " Mbit/s",
    Figure.TIMEOUTS: "",
    Figure.DELAY: " times",
    Figure.WORST_PAIR: " times for the worst pair",
}

LEGEND = """\
Mbit/s: payload. ×: bytes of IP packets sent per byte of payload. %: packets dropped at the bottleneck.
Times in ms are round trips. Lines have 1,000 bytes. TCP replaces Grapevine in the same situation.
times: a pair's median delay as a multiple of the direct way; first the mean of all pairs.
busy: the machine delayed packets or timers in these runs, so repeat the row with --only."""


class Verdict(enum.Enum):
    MET = "met"
    MISSED = "missed"
    FAILED = "failed"
    SKIPPED = "skipped"


class Result:
    """A row with its outcomes. A situation that was skipped has none."""

    def __init__(self, row: Row, outcomes: Mapping[Situation, Outcome]) -> None:
        self.row = row
        self.own = outcomes.get(row.situation)
        self.references = {name: outcomes[each] for name, each in row.references.items() if each in outcomes}

    @property
    def runs(self) -> dict[str, Outcome]:
        return ({"Grapevine": self.own} if self.own else {}) | self.references

    @property
    def missed(self) -> list[Figure]:
        own = self.own
        if not isinstance(own, Measurement):
            return []
        return [target.figure for target in self.row.targets if not target.is_met(_value(own, target.figure))]

    @property
    def verdict(self) -> Verdict:
        if self.own is None:
            return Verdict.SKIPPED
        if isinstance(self.own, Failure):
            return Verdict.FAILED
        return Verdict.MISSED if self.missed else Verdict.MET

    @property
    def busy(self) -> list[str]:
        """The names of the runs during which the machine was too busy."""
        return [name for name, outcome in self.runs.items()
                if isinstance(outcome, Measurement) and outcome.lateness.is_excessive]


def _value(measurement: Measurement, figure: Figure) -> float:
    """Rounds to three digits, so that the verdict agrees with the printed figure."""
    return float(f"{measurement.figures[figure]:.3g}")


def markdown(results: Iterable[Result]) -> str:
    header = ["row", "what", "Grapevine", "TCP", "target", "result", "busy"]
    lines = [_table_line(header), "|---" * len(header) + "|"]
    lines += [_table_line(_cells(result)) for result in results]
    return "\n".join([*lines, "", LEGEND])


def _table_line(cells: list[str]) -> str:
    return "| " + " | ".join(cells) + " |"


def _cells(result: Result) -> list[str]:
    row = result.row
    verdict = result.verdict.value
    if result.missed and len(row.targets) > 1:
        verdict += ": " + ", ".join(figure.value for figure in result.missed)
    return [
        f"`{row.id}`",
        row.title,
        _figures_text(row, result.own) if result.own else "",
        ", ".join(f"{name} {_figures_text(row, outcome)}" for name, outcome in result.references.items()),
        "; ".join(map(_target_text, row.targets)),
        verdict,
        ", ".join(result.busy),
    ]


def _figures_text(row: Row, outcome: Outcome) -> str:
    if isinstance(outcome, Failure):
        return "failed"
    values = {target.figure: _value(outcome, target.figure) for target in row.targets}
    return "; ".join(
        f"{value:g}{UNITS[figure]}" if math.isfinite(value) else f"not in {row.situation.duration:g} s"
        for figure, value in values.items())


def _target_text(target: Target) -> str:
    return f"{'≥' if target.is_minimum else '≤'} {target.limit:g}{UNITS[target.figure]}"


def json_line(result: Result) -> str:
    """Includes all figures of each run, also those without a target. A figure is null after a timeout."""
    return json.dumps({
        "id": result.row.id,
        "title": result.row.title,
        "grapevine": _outcome_object(result.own) if result.own else None,
        "tcp": {name.lower(): _outcome_object(outcome) for name, outcome in result.references.items()},
        "targets": {target.figure.value: {"min" if target.is_minimum else "max": target.limit}
                    for target in result.row.targets},
        "result": result.verdict.value,
        "missed": [figure.value for figure in result.missed],
        "busy": bool(result.busy),
    })


def _outcome_object(outcome: Outcome) -> Mapping[str, object]:
    if isinstance(outcome, Failure):
        return {"error": str(outcome)}
    figures = {figure.value: _value(outcome, figure) if math.isfinite(value) else None
               for figure, value in outcome.figures.items()}
    late = outcome.lateness
    return {**figures, "late": {"packets": round(late.packets_percent, 2), "ms": round(late.wake_ms, 1)}}
