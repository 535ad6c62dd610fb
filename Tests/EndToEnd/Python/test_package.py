"""The package and its samples, as editors, mocks, mypy and pytest see them."""

import inspect
import os
import sys
from unittest.mock import MagicMock

import cbor2
import pytest
from agents import PATIENCE, PythonBed
from Bed import ROOT
from page import blocks, run

import grapevine
from grapevine.aio import AsyncNode


@pytest.mark.parametrize("name", [
    name for name, value in vars(AsyncNode).items() if inspect.iscoroutinefunction(value) and name[0] != "_"])
def test_a_blocking_call_is_a_plain_method_that_equals_its_coroutine(name: str) -> None:
    blocking, coroutine = getattr(grapevine.Node, name), getattr(AsyncNode, name)
    parameters = inspect.signature(blocking, follow_wrapped=False).parameters
    assert parameters == inspect.signature(coroutine).parameters and blocking.__doc__ == coroutine.__doc__
    assert isinstance(getattr(MagicMock(spec=grapevine.Node), name)(), MagicMock)
    keywords = {key: key for key, each in parameters.items() if each.kind == each.KEYWORD_ONLY}
    words, inner = [key for key in parameters if key not in keywords][1:], MagicMock(spec=AsyncNode)
    blocking(grapevine.Node(inner), *words, **keywords)
    getattr(inner, name).assert_awaited_once_with(*words, **keywords)


def test_the_samples_pass_mypy(bed: PythonBed) -> None:
    for number, text in enumerate(blocks("Docs/python.md", "python") + blocks("README.md", "python")):
        (bed.home / f"sample{number}.py").write_text(text)
    # The types of pytest would triple the time, and Debian's cbor2 has none.
    (bed.home / "mypy.ini").write_text("[mypy]\n[mypy-cbor2,pytest]\nignore_missing_imports = True\n")
    check = bed.spawn(
        sys.executable, "-m", "mypy", "--strict", "--no-site-packages", "--allow-untyped-decorators",
        f"--cache-dir={ROOT}/.build/mypy-samples", *bed.home.glob("sample*.py"),
        env={**os.environ, "MYPYPATH": f"{ROOT}/Python"})
    assert check.wait(3 * PATIENCE) == 0


def test_the_fixture_and_the_value_for_swift_run(bed: PythonBed, monkeypatch: pytest.MonkeyPatch) -> None:
    *_, fixture, value = blocks("Docs/python.md", "python")
    (bed.home / "test_sample.py").write_text(fixture)
    assert bed.spawn(sys.executable, "-m", "pytest", "-q", "test_sample.py").wait(PATIENCE) == 0
    monkeypatch.setenv("GRAPEVINE_AGENT", bed.agent().path)
    with grapevine.connect() as node, node.listen("invoices") as invoices:
        sent, data = run(value)["invoice"], invoices.next(PATIENCE).data
    # Tag 1 marks seconds since 1970 (RFC 8949, 3.4.2).
    assert cbor2.loads(data)["id"] == sent["id"] and b"at\xc1" in data
