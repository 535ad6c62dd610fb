"""Measures Grapevine beside Linux TCP on links with a rate, a queue, a delay and losses.

Prints a Markdown table with each row's target. All rows take about 5 minutes. The agents run in network
namespaces, so this needs Linux, root, iproute2, tun, a C compiler, and Tests/EndToEnd in PYTHONPATH.

Exit codes: 0 all targets are met, 2 some are missed, 1 a measurement could not run, 64 usage.
"""

import argparse
import re
import sys
from pathlib import Path
from typing import NoReturn

import machine
import report
import tcp
import workers
from Bed import Failure
from Bed.isolation import isolate
from Bed.link import build_relay
from report import Result, Verdict
from rows import Row, all_rows
from situations import Situation


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        """Exits with 64, because argparse's 2 means a missed target here."""
        self.exit(64, f"{self.format_usage()}{self.prog}: {message}\n")


def parse_arguments() -> tuple[argparse.Namespace, list[Row]]:
    """Returns the options, and the rows that they select."""
    parser = Parser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", metavar="PROGRAM", nargs="?", type=Path, help="the path of `grapevine`")
    parser.add_argument("--only", metavar="PATTERN", default="",
                        help="only rows whose id contains a match of this regular expression")
    parser.add_argument("--list", action="store_true", help="print the rows' ids, and measure nothing")
    parser.add_argument("--json", action="store_true", help="print one JSON object per row")
    options = parser.parse_args()
    try:
        rows = [row for row in all_rows() if re.search(options.only, row.id)]
    except re.error as error:
        parser.error(f'--only takes a regular expression, but got "{options.only}": {error}')
    if not rows:
        parser.error(f'no row matches "{options.only}"; --list prints their ids')
    if not options.list and not options.program:
        parser.error("PROGRAM, the path of `grapevine`, is missing")
    return options, rows


def log(text: str) -> None:
    print(f"measure.py: {text}", file=sys.stderr)


def runnable_situations(rows: list[Row]) -> list[Situation]:
    situations = list(dict.fromkeys(situation for row in rows for situation in row.situations))
    if not any(situation.needs_bbr for situation in situations) or tcp.is_available("bbr"):
        return situations
    remedy = "Run `modprobe tcp_bbr`, or use a kernel that has it."
    if all(situation.needs_bbr for situation in situations):
        raise Failure(f"the kernel lacks TCP BBR. {remedy}")
    log(f"the kernel lacks TCP BBR, so runs with it are skipped. {remedy}")
    return [situation for situation in situations if not situation.needs_bbr]


def measure(program: Path, rows: list[Row]) -> list[Result]:
    machine.check(program)
    situations = runnable_situations(rows)
    log(f"measuring {len(rows)} of {len(all_rows())} rows; all take about 5 minutes")
    build_relay()
    outcomes = workers.measure_all(situations, program.resolve(), isolate())
    return [Result(row, outcomes) for row in rows]


def conclude(results: list[Result]) -> int:
    """Logs each distinct failure once, and returns the exit code."""
    failures: dict[str, str] = {}
    for result in results:
        for name, outcome in result.runs.items():
            if isinstance(outcome, Failure):
                failures.setdefault(str(outcome), f"{result.row.id}, {name}")
    for reason, first_run in failures.items():
        log(f"{first_run}: {reason}")
    if failures:
        return 1
    return 2 if any(result.verdict is Verdict.MISSED for result in results) else 0


def main() -> int:
    options, rows = parse_arguments()
    if options.list:
        print("\n".join(f"{row.id:<24}{row.title}" for row in rows))
        return 0
    try:
        results = measure(options.program, rows)
    except (Failure, OSError) as failure:
        log(str(failure))
        return 1
    print("\n".join(map(report.json_line, results)) if options.json else report.markdown(results), flush=True)
    return conclude(results)


if __name__ == "__main__":
    sys.exit(main())
