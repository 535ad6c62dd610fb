"""The page Python, from its text."""

import sys

from agents import PATIENCE
from Bed import ROOT


def test_the_samples_of_python_run(bed):
    assert bed.spawn(sys.executable, ROOT / "Tests/EndToEnd/Python/page.py").wait(3 * PATIENCE) == 0
