"""Runs real agents through a start, a rolling deploy, a lost zone and a mass failure.

Prints a Markdown table. Each agent has a network namespace, a key, a data directory in memory and the
settings of the packaged service. This needs Linux, root, iproute2, and Laboratory/Networks in PYTHONPATH.

Exit codes: 0 all passed, 1 it could not run, 64 usage,
2 a gap, a missing message, a false failure, or a phase that did not complete.
"""

import argparse
import multiprocessing
import os
import signal
import sys
import tempfile
from pathlib import Path

from fleet import ZONES, Fleet
from measure import Parser, exit_on_signals
from phases import PHASES, Outcome, Step, measure
from system import Failure, call
from workers import PR_SET_PDEATHSIG, isolate

CLONE_NEWPID = 0x2000_0000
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
    if sys.platform != "linux" or os.geteuid() != 0:
        raise Failure("creating network namespaces needs Linux and root. Run this there with sudo.")
    for name in "grapevine", "grapevine-simulate":
        if not os.access(options.programs / name, os.X_OK):
            raise Failure(f"{options.programs / name} is not a program. Run `make fleet` without BUILT.")
    # A host and the router have an entry for each other.
    if ARP_LIMIT.exists() and int(ARP_LIMIT.read_text()) <= 2 * options.agents:
        raise Failure(f"the ARP table is too small. Run `echo {4 * options.agents} >{ARP_LIMIT}`.")


def run_phases(options: argparse.Namespace, folder: Path) -> list[Outcome]:
    """Stops at a step that does not complete, since the next one depends on it."""
    fleet = Fleet(options.programs.resolve() / "grapevine", folder, options.agents)
    steps = [step for name in PHASES if name in ("start", *options.phases) for step in PHASES[name]]
    outcomes: list[Outcome] = []
    for step in steps:
        log(step.title)
        outcomes.append(measure(step(fleet, options.timeout)))
        if outcomes[-1].failure:
            break
    for member in fleet.members:
        member.send_signal(signal.SIGKILL)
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


def operate(options: argparse.Namespace, folder: Path) -> None:
    """Runs as the first process of a PID namespace. When it exits, the kernel kills all others there."""
    try:
        call("prctl", PR_SET_PDEATHSIG, signal.SIGKILL, 0, 0, 0)
        isolate(folder)
        # libdispatch looks up its threads there by their ids, and crashes on those of another namespace.
        call("mount", b"proc", b"/proc", b"proc", 0, None)
        outcomes = run_phases(options, folder)
        print_report(outcomes, options)
    except (Failure, OSError) as failure:
        log(str(failure))
        sys.exit(1)
    sys.exit(0 if all(outcome.has_passed for outcome in outcomes) else 2)


def main() -> int:
    options = parse_arguments()
    try:
        check_machine(options)
        call("unshare", CLONE_NEWPID)
    except PermissionError as error:
        log(f"cannot create namespaces ({error.strerror}). In a container, use --privileged.")
        return 1
    except (Failure, OSError) as failure:
        log(str(failure))
        return 1
    exit_on_signals()
    with tempfile.TemporaryDirectory(prefix="grapevine-fleet-") as folder:
        worker = multiprocessing.get_context("fork").Process(target=operate, args=(options, Path(folder)))
        worker.start()
        try:
            worker.join()
        finally:
            worker.kill()
            worker.join()
    return worker.exitcode if worker.exitcode is not None and worker.exitcode >= 0 else 1


if __name__ == "__main__":
    sys.exit(main())
