"""Runs real agents through a start, a rolling deploy, a lost zone and a mass failure.

Prints a Markdown table. Each agent has a network namespace, a key, a data directory in memory and the
settings of the packaged service. This needs Linux, root, iproute2, and
PYTHONPATH=Tests/EndToEnd:Laboratory/Networks.

Exit codes: 0 all passed, 1 it could not run, 64 usage,
2 a gap, a missing message, a false failure, or a phase that did not complete.
"""

import argparse
import os
import resource
import sys
from pathlib import Path

from Bed import Bed, Failure
from Bed.isolation import isolate
from fleet import ZONES, Fleet
from measure import Parser
from phases import PHASES, Outcome, Step, measure

MOST_AGENTS = 10_000
# All namespaces share this limit of ARP entries.
ARP_LIMIT = Path("/proc/sys/net/ipv4/neigh/default/gc_thresh3")

HEADER = ["seconds", "simulator", "kB per member", "messages", "missing", "gaps", "false failures"]
LEGEND = """\
seconds: until every agent lists the living members and no suspect; a busy machine adds to them.
kB: IP packets sent in that time. Missing messages, gaps and false failures count once for each agent."""


def parse_arguments() -> argparse.Namespace:
    parser = Parser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", metavar="DIRECTORY", type=Path,
                        help="the directory of `grapevine` and `grapevine-simulate`")
    parser.add_argument("--agents", metavar="N", type=int, default=100, help="their number (default: 100)")
    parser.add_argument("--phases", metavar="PHASE", nargs="+", choices=PHASES, default=list(PHASES),
                        help=f"some of {', '.join(PHASES)}; the start always runs (default: all)")
    parser.add_argument("--timeout", metavar="SECONDS", type=int, default=120,
                        help="the longest wait for all agents (default: 120)")
    options = parser.parse_args()
    if not ZONES <= options.agents <= MOST_AGENTS:
        parser.error(f"--agents takes {ZONES} to {MOST_AGENTS}, but got {options.agents}")
    if options.timeout < 1:
        parser.error(f"--timeout takes 1 or more, but got {options.timeout}")
    return options


def log(text: str) -> None:
    print(f"operate.py: {text}", file=sys.stderr)


def check_machine(options: argparse.Namespace) -> None:
    for name in "grapevine", "grapevine-simulate":
        if not os.access(options.programs / name, os.X_OK):
            raise Failure(f"{options.programs / name} is not a program. Run `make fleet` without BUILT.")
    # A host and the router have an entry for each other.
    if ARP_LIMIT.exists() and int(ARP_LIMIT.read_text()) <= 2 * options.agents:
        raise Failure(f"the ARP table is too small. Run `echo {4 * options.agents} >{ARP_LIMIT}`.")


def run_phases(options: argparse.Namespace, fleet: Fleet) -> list[Outcome]:
    """Stops at a step that does not complete, since the next one depends on it."""
    steps = [step for name in PHASES if name in ("start", *options.phases) for step in PHASES[name]]
    outcomes: list[Outcome] = []
    for step in steps:
        log(step.title)
        outcomes.append(measure(step(fleet, options.timeout)))
        if outcomes[-1].failure:
            break
    return outcomes


def simulated_cell(step: Step, options: argparse.Namespace) -> str:
    scenario = step.scenario()
    if not scenario:
        return ""
    simulator = options.programs.resolve() / "grapevine-simulate"
    seconds = scenario.seconds_to_agree(simulator, options.agents, options.timeout)
    return "incomplete" if seconds is None else f"{seconds:.1f}"


def print_report(outcomes: list[Outcome], options: argparse.Namespace) -> None:
    print(f"| {options.agents} agents | {' | '.join(HEADER)} |\n|---{'|---' * len(HEADER)}|")
    for outcome in outcomes:
        ledger = outcome.step.ledger
        cells = [outcome.step.title, "incomplete" if outcome.failure else f"{outcome.seconds:.1f}",
                 simulated_cell(outcome.step, options), f"{outcome.kilobytes:.0f}",
                 ledger.messages, ledger.missing, ledger.gaps, ledger.false_failures]
        print(f"| {' | '.join(map(str, cells))} |", flush=True)
    print(f"\n{LEGEND}")
    for outcome in outcomes:
        if outcome.step.ledger.warnings:
            print(f"\nUnexpected warnings ({outcome.step.title}):")
        for text, count in outcome.step.ledger.warnings.most_common():
            print(f"- {count} × {text}")
        if outcome.failure:
            print(f"\nIncomplete ({outcome.step.title}): {outcome.failure}")


def main() -> int:
    options = parse_arguments()
    try:
        check_machine(options)
        with Bed(options.programs / "grapevine", below=isolate()) as bed:
            # Each host is an open file.
            soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
            resource.setrlimit(resource.RLIMIT_NOFILE, (min(soft + options.agents, hard), hard))
            outcomes = run_phases(options, Fleet(bed, options.agents))
        print_report(outcomes, options)
    except (Failure, OSError) as failure:
        log(str(failure))
        return 1
    return 0 if all(outcome.has_passed for outcome in outcomes) else 2


if __name__ == "__main__":
    sys.exit(main())
