"""The recipes of Docs/deploy.md, upgrade.md and security.md, with the real packages, apt and dpkg."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import systemd
from machines import Network, finish, never, until
from pages import ROOT, blocks, filled

# A machine sees this one's system, and keeps its own changes in memory. It gets no package from elsewhere.
SYSTEM = """
hostname {name}
mount -t tmpfs none /run
mkdir -p /run/systemd/system
# Commands would also find the agents that root runs outside.
mkdir -p -m 700 /tmp/grapevine-0; mount -t tmpfs -o mode=700 none /tmp/grapevine-0
for part in usr etc var; do
  layer=/run/layers/$part
  mkdir -p $layer/{{upper,work}}
  mount -t overlay -o lowerdir=/$part,upperdir=$layer/upper,workdir=$layer/work none /$part
done
rm -rf /etc/grapevine /var/lib/grapevine /usr/sbin/policy-rc.d /etc/apt/sources.list /etc/apt/sources.list.d/*
rm -f /usr/local/bin/grapevine /var/lib/man-db/auto-update
echo 'APT::Get::Assume-Yes "true"; DPkg::Options {{ "--force-unsafe-io"; }};' >/etc/apt/apt.conf.d/99recipes
echo 'multi on' >/etc/host.conf
ln -sf {shared}/hosts /etc/hosts
install -m 666 /dev/null {shared}/{name}.log
ln -sf {shared}/{name}.log /var/log/grapevine.log
echo {pid} >{shared}/{name}.pid
cat >/usr/local/bin/ssh <<'END'
#!/bin/bash
exec nsenter --mount={shared}/proc/$(cat {shared}/${{1#root@}}.pid)/ns/mnt \\
  unshare --mount sh -c "mount --rbind {shared}/proc /proc; ${{*:2}}"
END
chmod 755 /usr/local/bin/ssh
"""


def each(machines, step):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(step, machines))


class Machine:
    def __init__(self, network, packages, number):
        self.name, self.packages = f"host{number}", packages
        self.space = network.connect(number + 3)
        self.journal = network.directory / f"{self.name}.log"
        self.space.run(SYSTEM.format(name=self.name, shared=network.directory, pid=self.space.pid))
        if systemd.IS_WANTED:
            systemd.boot(network, self.space, self.name, packages.directory)
        else:
            self.space.run(
                f"install -m 755 {Path(__file__).resolve().parent}/systemctl.py /usr/local/bin/systemctl\n"
                "ln -sf /usr/local/bin/systemctl /usr/bin/systemctl"
            )
        self.run, self.attempt, self.succeeds = self.space.run, self.space.attempt, self.space.succeeds

    def recipe(self, text):
        """Returns a script that runs a block where the packages are."""
        return f"cd {self.packages.directory}\n" + text.replace("_amd64.", f"_{self.packages.architecture}.")

    def as_agent(self, text):
        """Runs a block as the agent's user, in its directory."""
        return self.attempt(
            f"cd /var/lib/grapevine; runuser -u grapevine -- bash -e <<'END' 2>&1\n{text}\nEND"
        )

    def tuples(self):
        code, text = self.attempt("grapevine tuples list 2>/dev/null")
        return dict(line.split("\t") for line in text.splitlines()) if code == 0 else None

    def key(self):
        return json.loads(self.run("grapevine keys list --json").splitlines()[-1])["seals"]

    def has_company(self, count):
        code, text = self.attempt("grapevine info --json")
        return (
            code == 0
            and (info := json.loads(text.splitlines()[-1]))["ready"]
            and info["counts"]["alive"] >= count
        )

    def info(self):
        return json.loads(self.run("grapevine info --json").splitlines()[-1])

    def version(self):
        return self.info()["version"]


def prepare(network, packages, joins=None, count=3):
    """Follows the page up to the start."""
    network.name({f"host{number}": [number + 3] for number in range(1, count + 1)})
    machines = [Machine(network, packages, number) for number in range(1, count + 1)]
    each(machines, lambda machine: machine.run(machine.recipe(blocks("deploy.md", "Install")[0])))
    others = " ".join(machine.name for machine in machines[1:])
    machines[0].run(filled(blocks("deploy.md", "Make a key")[0], {"host2 host3": others}))
    settings, check = blocks("deploy.md", "Configure")
    if joins:
        settings = filled(
            settings,
            {f"10.0.0.{number + 3}": joins.format(number=number, address=number + 3) for number in (1, 2, 3)},
        )
    for machine in machines:
        machine.run(f"cat >>/etc/grapevine/agent.conf <<'END'\n{settings}name $HOSTNAME\nEND\n{check}")
    return machines


def deploy(network, packages, joins=None, count=3):
    machines = prepare(network, packages, joins, count)
    each(machines, lambda machine: machine.attempt(blocks("deploy.md", "Start")[0]))
    write(machines, schema="42")
    # A store commits the writes of other machines within a second, and with a write of its own at once.
    for machine in machines:
        machine.run("grapevine tuples put old 1")
    agree(machines, {"schema": "42", "old": "1"})
    return machines


def agree(machines, tuples):
    until(
        lambda: all(
            machine.has_company(len(machines)) and machine.tuples() == tuples for machine in machines
        ),
        f"all have {tuples}",
    )


def write(machines, **tuples):
    until(lambda: all(machine.has_company(len(machines)) for machine in machines), "all are members")
    for key, value in tuples.items():
        machines[0].run(f"grapevine tuples put {key} {value}")
    agree(machines, machines[0].tuples())


def switch_off(machine, others):
    machine.run("systemctl kill grapevine")
    until(
        lambda: all(
            machine.name in other.attempt("grapevine members --status failed")[1] for other in others
        ),
        "the others notice",
    )


def change_key(machine):
    """Follows the page, and returns what it has printed."""
    lines = blocks("security.md", "Change the key")[0].splitlines()
    old, (code, printed) = machine.key(), machine.as_agent(lines[0])
    new = re.search(r"\b[0-9a-f]{8}\b", printed)[0]
    code, printed = machine.as_agent(
        filled("\nsleep 2\n".join(lines[1:]), {"1fa7bbf0": new, "ff78c930": old})
    )
    assert code == 0 and machine.key() == new, printed
    return printed


def mend_keys(machine, source):
    """Gives a machine that is off the key of another, as the page does for an exclusion."""
    source.run(
        f"ssh root@{machine.name} install -o grapevine -m 600 /dev/stdin /var/lib/grapevine/new "
        "</var/lib/grapevine/new"
    )
    code, printed = machine.as_agent(
        filled(blocks("security.md", "Exclude a lost machine")[1], {"1fa7bbf0": source.key()})
    )
    assert code == 0, printed


def test_a_new_cluster_waits_for_a_machine_that_is_off_and_an_empty_volume_is_filled(packages):
    with Network() as network:
        machines = prepare(network, packages)
        starts = [machine.space.start(blocks("deploy.md", "Start")[0]) for machine in machines[:2]]
        never(lambda: any(machine.has_company(1) for machine in machines), "two of three are ready", 12)
        machines[2].run(blocks("deploy.md", "Start")[0])
        assert [finish(start)[0] for start in starts] == [0, 0]
        write(machines, schema="42")
        machines[0].run(
            "systemctl reload grapevine; systemctl kill grapevine\n"
            "find /var/lib/grapevine -type f ! -name keys -delete; systemctl start grapevine"
        )
        assert machines[0].tuples() == {"schema": "42"}


def test_the_last_machine_serves_its_own_disk_and_takes_the_others_back(packages):
    with Network() as network:
        machines = deploy(network, packages)
        each(machines, lambda machine: machine.run("systemctl kill grapevine"))
        last = machines[2]
        last.run("systemctl start grapevine")
        assert last.tuples() == {"schema": "42", "old": "1"} and not last.succeeds(
            "grapevine health --members 2"
        )
        until(lambda: "serves its saved tuples alone" in last.journal.read_text(), "it is logged")
        last.run("grapevine tuples remove old")
        each(machines[:2], lambda machine: machine.run("systemctl start grapevine"))
        agree(machines, {"schema": "42"})


def test_a_program_of_an_admitted_user_stays_registered_through_a_restart_of_the_service(packages):
    with Network() as network:
        machines = prepare(network, packages)
        first, page = machines[0], (ROOT / "Docs/security.md").read_text()
        setting, joining = re.search(r"write `(admit-group .*?)`.*?`(adduser .*?)`", page, re.S).groups()
        first.run(f"echo {setting} >>/etc/grapevine/agent.conf; {joining}")
        each(machines, lambda machine: machine.run(blocks("deploy.md", "Start")[0]))
        as_user = "cd /; runuser -u www-data -- grapevine"
        # The modes of a real system. All users can write to a new tmpfs.
        first.run("chmod 755 /run; install -d -m 1777 /run/lock")
        first.space.start(f"{as_user} tuples hold web up -- sh -c 'echo $$ >/run/lock/web; exec sleep 600'")
        agree(machines, {"web": "up"})
        first.run("systemctl restart grapevine")
        agree(machines, {"web": "up"})
        assert "only for the agent's user" in first.attempt(f"{as_user} leave")[1]
        assert not first.succeeds("runuser -u www-data -- cat /var/lib/grapevine/keys")
        assert "--admit-group" in first.attempt("runuser -u nobody -- grapevine members")[1]
        first.run("kill -9 $(cat /run/lock/web)")
        agree(machines, {})


def test_machines_with_ipv6_alone_form_a_cluster(packages):
    with Network("6") as network:
        deploy(network, packages, "[fd00::{address}]")


def test_names_with_both_families_form_a_cluster_although_ipv6_is_broken_at_one(packages):
    with Network("46") as network:
        machines = prepare(network, packages, "host{number}")
        machines[1].run("ip -6 address flush dev eth0")
        each(machines, lambda machine: machine.attempt(blocks("deploy.md", "Start")[0]))
        write(machines, schema="42")


def test_a_restore_after_a_change_of_the_key_locks_nobody_out(packages):
    with Network() as network:
        machines = deploy(network, packages)
        first, safe = machines[0], {"SAFE-PLACE": "/var/backups"}
        first.run(
            "mkdir -p /var/backups; cp /var/lib/grapevine/keys /var/backups/old-keys\n"
            + filled(blocks("deploy.md", "Back up")[0], safe)
        )
        change_key(first)
        first.run("grapevine tuples remove old; grapevine tuples put schema 43")
        machines[2].run("systemctl kill grapevine")
        first.run(filled(blocks("deploy.md", "Restore")[0], safe) + "systemctl restart grapevine")
        machines[2].run("systemctl start grapevine")
        agree(machines, {"schema": "42", "old": "1"})
        # What the page warns of.
        first.run("install -o grapevine -m 600 /var/backups/old-keys /var/lib/grapevine/keys")
        until(lambda: "has other keys than those in use" in first.journal.read_text(), "the agent warns")
        first.run(re.search(r"'(grapevine keys use \w+)'", first.journal.read_text())[1])
        first.run("systemctl restart grapevine")
        agree(machines, {"schema": "42", "old": "1"})


def test_a_restart_lets_a_command_finish_and_files_are_those_of_the_caller(packages):
    with Network() as network:
        first, *_ = machines = deploy(network, packages)
        first.run(
            "echo 'on tuple:schema=cd /var/lib/grapevine; echo begun >>ran; sleep 3; echo done >>ran' "
            ">>/etc/grapevine/agent.conf; rm -f /bin/kill; systemctl reload grapevine"
        )
        until(lambda: first.succeeds("test -e /var/lib/grapevine/ran"), "the command runs")
        assert first.run("systemctl restart grapevine; cat /var/lib/grapevine/ran") == "begun\ndone\n"
        agree(machines, {"schema": "42", "old": "1"})
        first.run(
            "cd /var/tmp; grapevine tuples backup saved; test -s saved; grapevine tuples remove old\n"
            "grapevine tuples restore saved; grapevine keygen new; grapevine keys install new --all\n"
            "! ls /var/lib/grapevine /run/grapevine | grep standard-"
        )
        agree(machines, {"schema": "42", "old": "1"})


def test_going_back_keeps_a_removal_and_a_new_key_and_an_upgrade_waits_for_a_machine_that_is_off(packages):
    with Network() as network:
        machines = deploy(network, packages)
        change_key(machines[0])
        machines[0].run("grapevine tuples remove old")
        machines[0].run(
            machines[0].recipe(f"apt install ./grapevine-web_{packages.version}_amd64.deb\n")
            + "echo http 127.0.0.1:7980 >>/etc/grapevine/agent.conf"
        )
        for machine in machines:
            machine.run(machine.recipe(blocks("upgrade.md", "Go back")[0]))
            assert machine.version() == packages.released
        agree(machines, {"schema": "42"})
        write(machines, later="1")
        switch_off(machines[2], machines[:2])
        upgrade = machines[0].recipe(blocks("upgrade.md", "Upgrade the service")[0])
        assert not machines[0].succeeds(filled(upgrade, {"grapevine*_": "grapevine_"}))
        assert machines[0].version() == packages.released
        waiting = machines[0].space.start(upgrade)
        until(lambda: machines[0].succeeds("grapevine health --members 2"), "the new agent runs")
        never(lambda: waiting.poll() is not None, "the upgrade ends without the third machine", 5)
        machines[2].run("systemctl start grapevine")
        assert finish(waiting)[0] == 0
        for machine in machines[1:]:
            machine.run(upgrade)
        assert {machine.version() for machine in machines} == {packages.version}
        agree(machines, {"schema": "42", "later": "1"})
        assert "grapevine_" in machines[0].run("curl -fsS http://127.0.0.1:7980/metrics")
        assert not machines[1].succeeds("dpkg -s grapevine-web")


def test_a_new_installation_does_not_start_until_it_has_a_key(packages):
    with Network() as network:
        machine = Machine(network, packages, 1)
        machine.run(machine.recipe(blocks("deploy.md", "Install")[0]))
        assert not machine.succeeds(blocks("deploy.md", "Start")[0])
        until(lambda: "grapevine keygen" in machine.journal.read_text(), "the remedy is logged")
        # The commands in the comments create the key and the password. Scripts also append the line `keys`.
        machine.run(
            "cd /etc/grapevine; sed -n 's/^#   //p' agent.conf | bash -e\n"
            "sed -i 's/^#redis/redis/' agent.conf\n"
            "echo keys /var/lib/grapevine/keys >>agent.conf; systemctl restart grapevine"
        )
        assert machine.key() and "NOAUTH" in machine.attempt("redis-cli ping")[1]


def deploy_release_without_key(network, packages):
    """Starts two machines with the previous release. The first one has its package of the web page too."""
    machines = [Machine(network, packages, number) for number in (1, 2)]
    settings = "bind [::]:7946\ndata /var/lib/grapevine\njoin 10.0.0.4:7946\njoin 10.0.0.5:7946\n"

    def install(machine):
        names = "grapevine*" if machine is machines[0] else "grapevine"
        machine.run(machine.recipe(f"apt install ./{names}_{packages.released}_amd64.deb\n"))
        machine.run(f"printf '{settings}' >/etc/grapevine/agent.conf")

    each(machines, install)
    each(machines, lambda machine: machine.run(blocks("deploy.md", "Start")[0]))
    write(machines, schema="42")
    return machines


def test_an_upgrade_leaves_a_cluster_without_a_key_running_until_its_operator_opts_out(packages):
    with Network() as network:
        first, second = machines = deploy_release_without_key(network, packages)
        page = filled(blocks("upgrade.md", "Upgrade the service")[0], {"--members 3": "--members 2"})
        upgrade, process = first.recipe(page), first.info()["process"]
        unattended = first.recipe(f"dpkg --install ./grapevine*_{packages.version}_amd64.deb")
        for script in upgrade, unattended:
            assert "without a key" in first.attempt(script)[1]
            assert first.info()["process"] == process
            assert first.run("apt-get -qq check; dpkg --audit") == ""
        # The page of the previous release stopped the service first.
        assert not first.succeeds(f"systemctl stop grapevine\n{unattended}")
        agree(machines, {"schema": "42"})
        assert first.version() == packages.released

        first.run(blocks("upgrade.md", "Upgrade a service without a key")[0])
        second.run("echo insecure >>/etc/grapevine/agent.conf")
        for number, machine in enumerate(machines):
            machine.run(upgrade)
            assert machine.version() == packages.version
            machine.run("systemctl reload grapevine")
            write(machines, upgraded=number)
        agree(machines, {"schema": "42", "upgraded": "1"})


def test_a_service_that_has_crashed_marks_no_message_that_it_never_had(packages):
    with Network() as network:
        sender, _, crashed = deploy(network, packages)
        crashed.run("systemctl kill grapevine")
        sender.run("for number in $(seq 20); do grapevine send missed-$number; done")
        crashed.run("systemctl start grapevine")
        heard = network.directory / "heard"
        crashed.space.start(f"exec grapevine listen --json --from start >{heard}")
        until(lambda: heard.exists() and heard.read_text().count("missed-") == 20, "all arrive")
        assert "repeated" not in heard.read_text(), heard.read_text()


def test_a_machine_that_missed_a_change_of_the_key_is_named_and_does_not_serve_alone(packages):
    with Network() as network:
        machines = deploy(network, packages)
        off = machines[2]
        switch_off(off, machines[:2])
        assert off.name in change_key(machines[0]).split("are offline")[-1].splitlines()[0]
        assert not off.succeeds("systemctl start grapevine")
        until(lambda: "keys" in off.journal.read_text(), "the cause is logged")
        assert "alone" not in off.journal.read_text()
        off.run("systemctl stop grapevine")
        mend_keys(off, machines[0])
        off.run("systemctl start grapevine")
        agree(machines, {"schema": "42", "old": "1"})


def test_an_exclusion_names_a_machine_that_is_off_which_then_returns_without_the_lost_one(packages):
    with Network() as network:
        lost, *good, off = deploy(network, packages, count=4)
        switch_off(off, good)
        new = re.search(r"\b[0-9a-f]{8}\b", good[0].as_agent("grapevine keygen new")[1])[0]
        good[0].run(
            f"ssh root@{good[1].name} install -o grapevine -m 600 /dev/stdin /var/lib/grapevine/new "
            "</var/lib/grapevine/new"
        )
        for line in filled(
            blocks("security.md", "Exclude a lost machine")[0], {"1fa7bbf0": new}
        ).splitlines():
            assert [machine.as_agent(line)[0] for machine in good] == [0, 0]
        lost.run("grapevine tuples put foreign 1")
        listed = good[0].attempt("grapevine keys list --all")[1]
        assert off.name in listed.split("are offline")[-1].splitlines()[0]
        mend_keys(off, good[0])
        off.run("systemctl start grapevine")
        write([*good, off], secret="1")
        assert "foreign" not in off.tuples() and "secret" not in lost.tuples()
