import json, subprocess, sys

command = ["grapevine", "agent", "--json", "--exit-at-end", "--join", sys.argv[1]]
agent = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
print("hello from Python", file=agent.stdin, flush=True)
for line in agent.stdout:
    event = json.loads(line)
    if event["event"] == "delivery":
        print(event["payload"], flush=True)
