"""The simulator's figure for a step."""

import json
import subprocess
from dataclasses import dataclass
from pathlib import Path

from Bed import Failure


@dataclass(frozen=True)
class Scenario:
    events: list[str]
    end_ms: int
    # Seconds from the step's beginning to the end of the events, where the simulator begins to count.
    lead: float = 0

    def seconds_to_agree(self, simulator: Path, count: int, timeout: int) -> float | None:
        """Runs the simulator. Returns None if its members did not agree before the timeout."""
        lines = [
            f"nodes {count}",
            "latency fixed 1ms",
            *self.events,
            # The language requires a message.
            f"at {self.end_ms}ms broadcast 1 from 1",
            f"at {self.end_ms}ms end",
            f"expect members within {timeout}s",
        ]
        result = subprocess.run(
            [str(simulator), "--json", "/dev/stdin"], input="\n".join(lines), capture_output=True, text=True)
        # 2 is a missed expectation.
        if result.returncode not in (0, 2):
            raise Failure(f"the simulator exited with {result.returncode}: {result.stderr.strip()}")
        seconds = json.loads(result.stdout.splitlines()[0]).get("secondsToAgree")
        return None if seconds is None else self.lead + float(seconds)
