"""A chat server. Usage: server.py PORT REDIS-URL"""
# mypy: disable-error-code="import"
import sys

import socketio
from aiohttp import web

if len(sys.argv) != 3:
    sys.exit(__doc__)
port, url = sys.argv[1:]
server = socketio.AsyncServer(client_manager=socketio.AsyncRedisManager(url))


async def relay(sender: str, text: str) -> None:
    await server.emit("chat", text, skip_sid=sender)


server.on("chat", relay)
app = web.Application()
server.attach(app)
web.run_app(app, host="127.0.0.1", port=int(port), print=None)
