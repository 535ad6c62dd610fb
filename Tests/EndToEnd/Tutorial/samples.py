"""Runs the samples of Docs/redis.md, in the virtual environment that the tutorial has left.

Tests/EndToEnd/Redis runs the page's first steps.
Debian lacks Socket.IO for Node, so that sample does not run.
"""

from reader import Page, redis, until

DJANGO = """
import asyncio
from channels.layers import get_channel_layer

async def main():
    layer = get_channel_layer()
    channel = await layer.new_channel()
    await layer.group_add("room", channel)
    await layer.group_send("room", {"text": await asyncio.to_thread(input)})
    while True:
        print("received", (await layer.receive(channel))["text"])

asyncio.run(main())
"""

RAILS = """
%w[logger yaml active_support/all action_dispatch action_cable].each { |name| require name }
server = ActionCable.server
server.config.logger = Logger.new($stderr, level: :warn)
server.config.cable = YAML.load_file("cable.yml")["production"].with_indifferent_access
server.pubsub.subscribe("room", ->(json) { puts "received #{JSON.parse(json)["text"]}" })
server.broadcast("room", { text: gets.chomp })
sleep
"""


def exchange(reader, file, settings, command):
    """Starts a program at each agent with the page's settings, and requires that each hears the other."""
    terminals = {port: reader.terminal() for port in ("6379", "6380")}
    for port, terminal in terminals.items():
        until(lambda: not redis(port, "pubsub", "channels"), "the end of earlier subscriptions")
        (reader.folder / port).mkdir(exist_ok=True)
        (reader.folder / port / file).write_text(settings.replace("6379", port))
        terminal.type(f"cd {port} && {command}\n")
    for port in terminals:
        until(lambda: "room" in redis(port, "pubsub", "channels"), "the subscription")
    for port, terminal in terminals.items():
        terminal.type(f"{port}\n")
    for terminal in terminals.values():
        until(lambda: all(f"received {port}" in terminal.unread() for port in terminals), "both messages")
    for terminal in terminals.values():
        terminal.interrupt()


def follow(reader):
    page, shell = Page("redis.md"), reader.terminal()
    shell.run(". venv/bin/activate\npip install channels-redis")
    for line in page.block_with("--join").splitlines():
        if line.startswith("grapevine agent"):
            shell.run(line)
    until(lambda: redis(6379, "ping") and redis(6380, "ping"), "both agents")
    for port in 7946, 7947:
        until(lambda: shell.run(f"grapevine members --agent {port} || :").count("alive") >= 2, "both members")
    (reader.folder / "room.py").write_text(DJANGO)
    exchange(reader, "settings.py", page.block_with("CHANNEL_LAYERS"),
             "PYTHONPATH=. DJANGO_SETTINGS_MODULE=settings ../venv/bin/python ../room.py")
    yield "Django Channels shares a group between two agents"
    (reader.folder / "room.rb").write_text(RAILS)
    exchange(reader, "cable.yml", page.block_with("adapter: redis"), "ruby ../room.rb")
    yield "ActionCable broadcasts between two agents"
    shell.run("kill $(jobs -p); wait")

    secret, agent = page.block_with("--redis-password").splitlines(keepends=True)
    shell.run(secret)
    shell.type(agent)
    until(lambda: "NOAUTH" in redis(6379, "publish", "chat", "hello"), "a refusal")
    assert redis(6379, "-a", (reader.folder / "password").read_text().strip(), "ping") == "PONG"
    shell.interrupt()
    yield "an agent requires its password"

    shell.type(page.block_with("--redis-min-members"))
    until(lambda: "CLUSTERDOWN" in redis(6379, "ping"), "a refusal")
    shell.interrupt()
    yield "an agent with too few members refuses its clients"
