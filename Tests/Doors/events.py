"""What happens to a server. Each event returns when all servers run again."""

import signal
import time

from server import beside
from servers import until


def start(bed, server, contact_pause=0):
    bed.oracle.troubled.add(server)
    contacts = bed.others(server)
    for contact in contacts * bool(contact_pause):
        contact.send_signal(signal.SIGSTOP)
    server.start(contacts)
    probing = beside(lambda: bed.has_anchor and server.is_judged and bed.probe(server))
    time.sleep(contact_pause)
    for contact in contacts:
        contact.send_signal(signal.SIGCONT)
    server.await_readiness()
    probing.join()


def resume(bed, server):
    if server.has_data:
        names = "--on message", "Swift plain", "Swift news"
        bed.oracle.resuming |= {server.readers[name] for name in names}


def go_away(bed, server, number):
    """Ends a server just after it has applied some tuples. They end or are taken back while it is away."""
    other, tag = bed.others(server)[0], next(bed.numbers)
    # A killed sender can leave a hole at any member.
    bed.oracle.troubled |= set(bed.servers) if number == signal.SIGKILL else {server}
    if number == signal.SIGTERM:
        resume(bed, server)
    bed.set(other, "k-flag", "off")
    bed.set(other, f"k-backend{tag}", "up", "ephemeral")
    other.put(f"k-lease{tag}", "up", "expires=2500")
    (server.home / "hold").touch()
    until((server.home / "held").exists)
    server.put(f"k-own{tag}", "up", "ephemeral")
    for key in "k-flag", f"k-new{tag}":
        bed.set(other, key, "on")
    until(lambda: (server.applied() or {}).get(f"k-new{tag}") == "on")
    server.stop(number)
    for name in "hold", "held":
        (server.home / name).unlink()
    for key, value in ("k-flag", "off"), (f"k-new{tag}", None), (f"k-backend{tag}", None):
        bed.set(other, key, value)
    time.sleep(bed.chance.choice([0.5, 3, 8]))


def restart(bed, server):
    go_away(bed, server, signal.SIGTERM)
    start(bed, server)


def slow_contact(bed, server):
    go_away(bed, server, signal.SIGTERM)
    start(bed, server, contact_pause=bed.chance.choice([1, 3.5]))


def kill(bed, server):
    go_away(bed, server, signal.SIGKILL)
    start(bed, server)


def power_cut(bed, server):
    """The programs find another boot. The disk keeps their unsynchronised writes."""
    go_away(bed, server, signal.SIGKILL)
    server.boot()
    start(bed, server)


def reboot(bed, server):
    go_away(bed, server, signal.SIGTERM)
    server.boot()
    start(bed, server)


def new_disk(bed, server):
    go_away(bed, server, signal.SIGKILL)
    server.replace_disk()
    server.boot()
    start(bed, server)


def cut(bed, server):
    server.set_link(is_up=False)
    time.sleep(bed.chance.choice([2, 10]))
    server.set_link(is_up=True)


def pause(bed, server):
    server.send_signal(signal.SIGSTOP)
    time.sleep(bed.chance.choice([2, 8]))
    server.send_signal(signal.SIGCONT)


def reader_restart(bed, server):
    bed.oracle.troubled.add(server)
    resume(bed, server)
    server.stop_readers()
    server.end(["python"], signal.SIGKILL)
    until(lambda: not any(server.held().keys() & each.tuples().keys() for each in bed.servers))
    time.sleep(2)
    server.start_python()
    server.start_readers(bed.others(server))
    server.await_readiness()


def stop_of_all(bed, first, boots=False):
    """One server returns first, and founds a cluster if it has no memory. The others follow much later."""
    # A message is lost without a gap when all members that knew it lose their memory (Docs/concepts.md).
    if not all(server.has_data for server in bed.servers):
        bed.is_publishing = False
        bed.judge(with_state=False)
    bed.oracle.troubled, bed.has_anchor = set(bed.servers), False
    for stopping in [beside(server.stop) for server in bed.servers]:
        stopping.join()
    time.sleep(4)
    first.start(bed.others(first) * first.has_data)
    time.sleep(10)
    for server in bed.others(first):
        if boots:
            server.boot()
        server.start(bed.others(server))
    for server in bed.servers:
        server.await_readiness()
    bed.is_publishing = True


def reboot_of_all(bed, first):
    stop_of_all(bed, first, boots=True)


ALL = [
    restart, slow_contact, kill, power_cut, reboot, new_disk, cut, pause, reader_restart, stop_of_all,
    reboot_of_all,
]
