"""Runs each situation in a process and a bed of its own, and notes how late its timers were."""

import multiprocessing
import signal
import time
from collections.abc import Iterable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from Bed import Bed, Failure, Network, beside, now
from situations import Figures, Situation

# More situations at once make the timers of two processors late.
SIDE_BY_SIDE = 8
# Seconds that a situation may take beyond its duration.
SETUP_TIMEOUT = 90


@dataclass(frozen=True)
class Lateness:
    """How much the machine's load has distorted the network."""
    packets_percent: float  # passed over 5 ms after their time
    wake_ms: float  # how late a sleeping thread woke, 90th percentile

    @property
    def is_excessive(self) -> bool:
        return self.packets_percent > 1 or self.wake_ms > 10


@dataclass(frozen=True)
class Measurement:
    figures: Figures
    lateness: Lateness


Outcome = Measurement | Failure


def measure_all(situations: Iterable[Situation], program: Path, folder: Path) -> dict[Situation, Outcome]:
    """Runs the cheap situations side by side, the longest first, and then the others one by one."""
    def outcome(situation: Situation) -> Outcome:
        try:
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as worker:
                return worker.submit(_measure, situation, program, folder).result()
        except Exception as error:
            return error if isinstance(error, Failure) else Failure(f"{type(error).__name__}: {error}")

    ordered = sorted(situations, key=lambda situation: -situation.duration)
    cheap = [each for each in ordered if not each.runs_alone]
    with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        outcomes = dict(zip(cheap, pool.map(outcome, cheap)))
    return outcomes | {each: outcome(each) for each in ordered if each.runs_alone}


def _measure(situation: Situation, program: Path, folder: Path) -> Measurement:
    signal.signal(signal.SIGALRM, _time_out)
    signal.alarm(int(situation.duration) + SETUP_TIMEOUT)
    with Bed(program, below=folder) as bed:
        network, delays = Network(bed), [0.0]
        beside(_record_wake_delays, delays)
        figures = situation.measure(network, bed)
        wake_ms = 1e3 * sorted(delays)[len(delays) * 9 // 10]
        # Without their devices the links have no limit, so floods must stop first.
        for site in network.sites:
            site.cut()
        counts = [device.remove() for site in network.sites for device in site.devices.values()]
    passed, late = (sum(count[index] for count in counts) for index in (0, 1))
    return Measurement(figures, Lateness(100 * late / max(1, passed), wake_ms))


def _record_wake_delays(delays: list[float]) -> None:
    while True:
        due = now() + 0.05
        time.sleep(0.05)
        delays.append(now() - due)


def _time_out(*_: object) -> None:
    raise Failure("the measurement timed out")
