"""A chat client for the terminal. Usage: client.py NAME SERVER-URL"""
# mypy: disable-error-code="import"
import asyncio
import signal
import sys

import socketio


async def main(name: str, url: str) -> None:
    client = socketio.AsyncClient(handle_sigint=False)
    client.on("chat", print)
    await client.connect(url, transports=["websocket"], retry=True, wait_timeout=30)
    print("Connected.")
    while line := await asyncio.to_thread(sys.stdin.readline):
        # Waiting for the server's acknowledgement keeps pasted lines in order.
        await client.call("chat", f"{name}: {line.rstrip()}")
    await client.disconnect()


if len(sys.argv) != 3:
    sys.exit(__doc__)
# Python's own handler of Control-C would wait for the thread that reads.
signal.signal(signal.SIGINT, signal.SIG_DFL)
asyncio.run(main(*sys.argv[1:]))
