"""Timeouts while an application's tests freeze time. Each program would hang if it read the frozen clock."""

import pytest
from agents import PATIENCE, PythonBed, host


@pytest.mark.parametrize("date", ["2001-01-01", "2099-01-01"])
def test_blocking_calls_time_out_and_a_killed_agent_is_restarted(bed: PythonBed, date: str) -> None:
    program = bed.python(f"""
        import freezegun, pytest
        with freezegun.freeze_time("{date}"), grapevine.start(bind="{host()}:7946", timeout=None) as node:
            with pytest.raises(TimeoutError):
                node.listen("news").next(0.1)
            with pytest.raises(grapevine.Unavailable):
                grapevine.connect("missing.sock", timeout=0.1)
            node.put("held", "yes", ephemeral=True)
            os.kill(grapevine.finish(node._inner._ask(b"info\\n", None))[-1]["process"], 9)
            while node.get("held", timeout=None) != b"yes":
                time.sleep(0.02)
        """)
    assert program.wait(PATIENCE) == 0


def test_asyncio_calls_time_out_and_do_not_when_the_clock_jumps(bed: PythonBed) -> None:
    program = bed.python(f"""
        import asyncio, freezegun, pytest, grapevine.aio

        async def main():
            async with await grapevine.aio.connect(sys.argv[1], timeout=None) as node:
                os.kill(int(sys.argv[2]), 19)
                call = asyncio.create_task(node.get("k", timeout=600))
                await asyncio.sleep(0.1)
                with freezegun.freeze_time("2099-01-01"):
                    async with await grapevine.aio.start(bind="{host()}:0", timeout=None) as other:
                        with pytest.raises(TimeoutError):
                            await (await other.listen("news")).next(0.1)
                    os.kill(int(sys.argv[2]), 18)
                    assert await call is None

        asyncio.run(main())
        """, (agent := bed.agent()).path, str(agent.process.pid))
    assert program.wait(PATIENCE) == 0
