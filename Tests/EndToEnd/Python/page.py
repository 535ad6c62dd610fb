"""Runs the samples of Docs/python.md and of the README from their text, with the `grapevine` on the path."""

import contextlib
import io
import os
import re
from pathlib import Path

from agents import until
from Bed import ROOT

import grapevine


def blocks(page, language):
    return re.findall(rf"```{language}\n(.*?)```", Path(ROOT, page).read_text(), re.S)


def run(text):
    """Runs a sample, checks that it prints what its comments say, and returns its names."""
    names, output = {}, io.StringIO()
    with contextlib.redirect_stdout(output):
        exec(text, names)
    assert output.getvalue().splitlines() == re.findall(r"print\(.*# ([^,\n]*)", text)
    return names


def main():
    # test_package.py runs the last two, which need other packages.
    first, flags, presence, shop, with_asyncio, _, _ = blocks("Docs/python.md", "python")
    for text in first, *blocks("README.md", "python"):
        run(text)
    with grapevine.start(bind="127.0.0.1:0") as own:
        with grapevine.start(bind="127.0.0.1:0", join=own.members()[0].address) as other:
            os.environ["GRAPEVINE_AGENT"] = own.path
            run(with_asyncio)
            flags, presence, shop = run(flags), run(presence), run(shop)
            other.put("flags/checkout", "on")
            online = other.mirror("presence/")
            for socket_id in "1", "2":
                presence["on_connect"](socket_id, "ann")
            until(lambda: flags["is_on"]("checkout") and len(online) == 2)
            presence["on_disconnect"]("1")
            assert presence["is_online"]("ann") and not presence["is_online"]("bob")
            until(lambda: len(online) == 1)
            until(lambda: shop["cached"]("price", lambda _: 1) == shop["cached"]("price", lambda _: 2))

            def invalidated_meanwhile(key):
                other.broadcast("cache", key)
                until(lambda: key not in shop["cache"])
                return "old"

            assert shop["cached"]("stock", invalidated_meanwhile) == "old"
            assert shop["cached"]("stock", lambda _: "new") == "new"
            for sample in flags, presence, shop:
                sample["node"].close()
            until(lambda: not online)
    print("passed")


if __name__ == "__main__":
    main()
