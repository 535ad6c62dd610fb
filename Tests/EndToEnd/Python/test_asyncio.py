"""The calls on an event loop."""

import asyncio
import os
import random
import threading

import pytest
from agents import PATIENCE, host, until

import grapevine.aio


def run(main):
    return asyncio.run(asyncio.wait_for(main, 3 * PATIENCE))


def test_a_burst_and_long_data_pass_without_a_thread(bed):
    async def main(agent):
        threads = set(threading.enumerate())
        async with await grapevine.aio.start(bind=f"{host()}:0", join=agent.address) as node:
            news, mirror = await node.listen("news"), await node.mirror()
            await asyncio.gather(*[node.broadcast("news", str(n), timeout=PATIENCE) for n in range(5_000)])
            assert sorted([int((await news.next()).data) for _ in range(5_000)]) == list(range(5_000))
            long = os.urandom(10_000_000)
            await node.broadcast("news", long, timeout=PATIENCE)
            assert (await news.next()).data == long
            await asyncio.gather(*[node.put(str(n), long[:65_536], ephemeral=True) for n in range(20)])
            while len(mirror) < 20:
                await asyncio.sleep(0.01)
            assert mirror["7"] == await node.get("7") == long[:65_536]
            assert set(threading.enumerate()) <= threads
            reading = asyncio.ensure_future(news.next())
        with pytest.raises(StopAsyncIteration):
            await reading

    run(main(bed.agent()))


def test_cancellations_lose_no_message_and_no_tuple(bed):
    async def cancelled(call):
        task = asyncio.ensure_future(call)
        for _ in range(random.randrange(6)):
            await asyncio.sleep(0)
        task.cancel()
        return (await asyncio.gather(task, return_exceptions=True))[0]

    async def main(agent):
        async with await grapevine.aio.connect(agent.path) as node:
            version, news, heard = await node.put("held", "", ephemeral=True), await node.listen("news"), []
            for number in range(300):
                await node.broadcast("news", str(number))
                event, *results = await asyncio.gather(
                    cancelled(news.next()), *[cancelled(node.get("held")) for _ in range(20)],
                    *[cancelled(node.put(f"k{n}", "", ephemeral=True)) for n in range(2)])
                assert not any(isinstance(result, Exception) for result in results)
                heard += [int(event.data)] if isinstance(event, grapevine.Message) else []
            while len(heard) < 300:
                heard.append(int((await news.next()).data))
            assert heard == list(range(300)) and (await node.entry("held")).version == version
            assert await node.put("last", "", ephemeral=True) == (await node.entry("last")).version
        until(lambda: not agent.tuples())

    run(main(bed.agent()))


def test_a_node_continues_in_a_second_event_loop_and_a_stream_refuses_a_second_reader(bed):
    node = run(grapevine.aio.connect(bed.agent().path))
    mirror = run(node.mirror())
    assert mirror.is_stale

    async def main():
        async with node:
            await node.put("flag", "on")
            while mirror.is_stale or mirror != {"flag": b"on"}:
                await asyncio.sleep(0.01)
            news = await node.listen("news")
            first = asyncio.ensure_future(news.next())
            await asyncio.sleep(0)
            with pytest.raises(RuntimeError, match="one reader"):
                await news.next()
            await node.broadcast("news", "1")
            assert (await first).data == b"1"

    run(main())


def test_questions_are_answered_and_tuples_return_after_a_restart(bed):
    async def main(first, second):
        async with await grapevine.aio.connect(first.path) as one:
            async with await grapevine.aio.connect(second.path) as two:
                while len(await one.members()) < 2:
                    await asyncio.sleep(0.02)
                with pytest.raises(grapevine.Incomplete, match="0 of 1 members replied, missing m2"):
                    await one.ask("?", within=0.05)
                assert await one.ask("?", within=0.05, partial=True) == []
                two.follow(await two.questions(), lambda question: two.answer(question, "yes"))
                await two.put("held", "", ephemeral=True)
                second.stop()
                second.start()
                run = second.ask("health")[0]["member"]
                while not (entry := await one.entry("held")) or run not in entry.version:
                    await asyncio.sleep(0.02)
                assert await one.ask("?", within=PATIENCE) == [("m2", b"yes")]

    run(main(bed.agent(), bed.agent()))
