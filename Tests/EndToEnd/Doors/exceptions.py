"""Every exception that the oracle makes to its contract, and the table of how often a run needed each.

A counter rises only where the verdict would otherwise be a failure, once for each reader. If several
exceptions cover a case, the first one in this list is counted. Add an exception only for what no protocol
could avoid, and delete one that campaigns no longer use.
"""

from collections import Counter

EXCEPTIONS: dict[str, str] = {
    # Signs of loss.
    "closed-at-stop": "A Redis subscriber is disconnected when its agent stops.",
    "disconnected-at-stop": "A Python listener reports `disconnected` when its agent stops.",
    "commands-dropped-at-stop": "An agent without --data reports the commands that it could no longer run.",
    "restart-gap": "A listener receives the gap `restart` after its agent has restarted.",
    "earlier-gap-after-agent-start": "A listener that connects to a new agent receives the gap `earlier`.",
    "earlier-gap-after-listener-restart": "A listener that resumes receives the gap `earlier`.",
    "undated-after-agent-start": "The readers of a server that starts receive the loss `undated`.",
    "subscribed-late-warning": "A Swift program that subscribes after joining is warned.",
    "gap-after-kill": "Readers receive a gap after a sender was killed.",
    "overtaken-after-kill": "Readers receive the loss `overtaken` after a sender was killed.",
    "closed-after-kill": "A Redis subscriber is disconnected if it was connected when a sender was killed.",
    # Missing messages.
    "lost-with-killed-sender": "A message that only its killed sender had is lost, perhaps without a sign.",
    "lost-in-earlier-gap": "The gap `earlier` stands for a message that was sent before it.",
    "lost-before-late-subscription": "The warning `subscribedLate` stands for a message from the downtime.",
    "lost-during-warm-up": "A Swift program misses a message between its start and its late subscription.",
    "lost-at-disconnect": "A Redis subscriber misses the newest messages when its connection ends.",
    # Duplicates and history.
    "marked-duplicate": "A message that was handled at most 5 s before a stop comes again, with its mark.",
    "in-flight-at-start": "A message from at most 5 s before a reader began is not marked as history.",
    "queued-during-pause": "An older message is not marked as history, since its sender was paused.",
    # Delay.
    "delay-within-limit": "A message between healthy servers takes between 5 and 25 s.",
    "delay-while-away": "A message takes over 25 s, since its sender or its reader was away.",
    "delay-behind-backlog": "A message takes over 25 s after a return, within the limit for the backlog.",
    # First ready answers.
    "ready-without-failed-member": "A first answer lacks a member that counts as failed, or its tuples.",
    "ready-without-restarting-server": "A first answer lacks programs that another server is restarting.",
    # Checks that are skipped.
    "released-agent": "A verdict skips a server that runs a released agent.",
    "no-traffic-in-stop-of-all": "Nothing is published while all servers stop, if one has no --data.",
    "no-readiness-check-in-stop-of-all": "After all servers stopped, a ready map may lack stored tuples.",
}


def table(counts: Counter[str]) -> str:
    lines = [f"{counts[name]:9} {name}" for name in EXCEPTIONS]
    return "\n".join(["Doors: uses of the oracle's exceptions (Tests/EndToEnd/Doors/exceptions.py):", *lines])
