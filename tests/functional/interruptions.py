# SPDX-License-Identifier: Apache-2.0
"""Kills an administrative command after each of its durable steps (tests/lab/kill-step.c), and repeats it; or runs it twice at once. The
cluster must then equal one in which the command ran once, and its units must have kept their processes. Each round has new machines.

A story is a generator. It prepares the machines, and yields the machine and the command. It is sent the command's output, and then does
what the admin would do next.
"""

import functools
import itertools
import json
import re
import subprocess
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import DOCTOR_PAUSE_S, TOP, Cluster, Machine, Result, service, wait_for
from joined import PKI, join_arguments, store_arguments, write_config

STATE = "/var/lib/fleet"
TTL_S = 6
WAIT_S = 30
COMMAND_S = 300
SETTLED_S = 4  # the cluster that the others are compared with has not changed for this long
KILLED = -9, 128 + 9

STORIES = {}  # name -> (function, number of machines)


def story(n_machines):
    def register(function):
        STORIES[function.__name__.replace("_", "-")] = function, n_machines
        return function

    return register


def fleetd(machine, *arguments):
    return machine.exec("fleetd", *arguments, timeout_s=COMMAND_S).ok()


def set_up(cluster, n_joined, *options, backups=0):
    """Make a cluster of the first machines, with a unit on each. Return the arguments of `fleetd join`. Automatic backups are off unless
    the story needs them: the first one comes by the clock."""
    first, *others = cluster.machines[:n_joined]
    write_config(first, f"agent_ttl={TTL_S}s", f"backup_generations={backups}")
    output = fleetd(first, "init", *options)
    join = ("join", "--store", *store_arguments(output)) if options else ("join", *join_arguments(output))
    for machine in others:
        fleetd(machine, *join)
    start_units(cluster, first, *others)
    return join


def start_units(cluster, first, *others):
    for machine in first, *others:
        first.put_unit(f"{machine.name}.service", service(fleet_lines=[f"MachineID={machine.id}"]))
    first.fleetctl("start", *(f"{machine.name}.service" for machine in (first, *others))).ok()
    cluster.processes = {machine: machine.main_pid(f"{machine.name}.service") for machine in (first, *others)}


def lose(cluster, machine):
    del cluster.processes[machine]
    machine.power_off()


def renumber(machine, address):
    former, machine.address = machine.address, address
    machine.exec("sh", "-ec", f"ip address delete {former}/16 dev eth0; ip address add {address}/16 dev eth0; ip route add default via 10.77.0.254").ok()


def lose_store(cluster):
    """The first machine is lost, and the others have a copy of its backup."""
    first, *others = cluster.machines
    set_up(cluster, len(cluster.machines), backups=2)
    first.fleetctl("destroy", f"{first.name}.service").ok()  # it could run nowhere else
    fleetd(first, "backup")
    for machine in others:
        wait_for(lambda machine=machine: list((machine.root / STATE[1:] / "backups").glob("*.backup")), WAIT_S, "a copy of the backup")
    lose(cluster, first)


# ---- the stories


@story(2)
def init(cluster):
    first, second = cluster.machines
    write_config(first, f"agent_ttl={TTL_S}s", "backup_generations=0")
    first.exec("systemctl", "start", "fleet.service").ok()
    start_units(cluster, first)
    output = yield first, ("fleetd", "init")
    fleetd(second, "join", *join_arguments(output))


@story(2)
def init_force(cluster):
    """A member leaves for a cluster of its own."""
    first, second = cluster.machines
    set_up(cluster, 2)
    lose(cluster, first)
    cluster.processes.clear()
    yield second, ("fleetd", "init", "--force")


@story(2)
def join(cluster):
    yield cluster.machines[1], ("fleetd", *set_up(cluster, 1))


@story(2)
def join_force(cluster):
    """The first machine of one cluster goes to another."""
    second = cluster.machines[1]
    arguments = set_up(cluster, 1)
    fleetd(second, "init")
    fleetd(second, "backup")
    yield second, ("fleetd", *arguments, "--force")


@story(3)
def join_store(cluster):
    yield cluster.machines[2], ("fleetd", *set_up(cluster, 2, "--replicated"))


@story(2)
def move(cluster):
    set_up(cluster, 2)
    yield cluster.machines[0], ("fleetd", "init", "--replicated")


def renumbering(cluster, *options):
    first, second = cluster.machines
    set_up(cluster, 1, *options)
    fleetd(second, "join", *join_arguments(first.fleetctl("create-token").ok()))
    renumber(first, "10.77.1.21")
    yield first, ("fleetd", "init", "--address", first.address)
    fleetd(second, "follow", first.address)


@story(2)
def new_address(cluster):
    yield from renumbering(cluster)


@story(2)
def new_address_member(cluster):
    yield from renumbering(cluster, "--replicated")


@story(2)
def restore(cluster):
    second = cluster.machines[1]
    lose_store(cluster)
    yield second, ("fleetd", "restore")
    second.fleetctl("remove", "m1").ok()


@story(2)
def restore_force(cluster):
    """Over the store that runs, on its own machine."""
    first = cluster.machines[0]
    set_up(cluster, 2, backups=2)
    path = re.search(r"Wrote (\S+):", fleetd(first, "backup"))[1]
    first.exec("cp", path, "/root/chosen").ok()
    yield first, ("fleetd", "restore", "--force", "/root/chosen")


@story(3)
def follow(cluster):
    _, second, third = cluster.machines
    lose_store(cluster)
    fleetd(second, "restore")
    yield third, ("fleetd", "follow", second.address)
    second.fleetctl("remove", "m1").ok()


@story(2)
def replace_authorities(cluster):
    first, second = cluster.machines
    set_up(cluster, 2)
    output = yield first, ("fleetd", "replace-authorities")
    fleetd(second, *re.search(r"fleetd (join --force .*)", output)[1].split())
    fleetd(first, "replace-authorities", "--finish")


@story(2)
def finish_authorities(cluster):
    first, second = cluster.machines
    set_up(cluster, 2)
    fleetd(second, *re.search(r"fleetd (join --force .*)", fleetd(first, "replace-authorities"))[1].split())
    yield first, ("fleetd", "replace-authorities", "--finish")


def removal(cluster, *options):
    first, last = cluster.machines[0], cluster.machines[-1]
    set_up(cluster, len(cluster.machines), *options)
    first.fleetctl("destroy", f"{last.name}.service").ok()
    assert first.api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": f"/{last.id}/metadata/rack", "value": "1"}]).status == 204
    yield first, ("fleetctl", "remove", last.name)
    lose(cluster, last)


@story(2)
def remove(cluster):
    yield from removal(cluster)


@story(4)
def remove_member(cluster):
    yield from removal(cluster, "--replicated")


# ---- what is compared


def describe_machine(machine):
    script = f"""find {STATE} /etc/fleet /run/fleet-* -printf 'file %p %m\\n' 2>/dev/null
        sed 's/^/fleet.conf: /' /etc/fleet/fleet.conf
        find /etc/systemd/system -name 'fleet*' -type l -printf 'enabled %P\\n'
        systemctl list-units --plain --no-legend --state=active,failed 'fleet*' | awk '{{ print $3, $1 }}'
        echo "secrets keys: $(fleetd secrets-key list | wc -l)"
    """
    lines = machine.exec("sh", "-c", script).ok().splitlines()
    # The socket starts the authority when it is needed, SQLite's log comes and goes, and each repeat of a restore may add a backup.
    lines = [line for line in lines if not re.search(r"^active fleet-authority.service|-(wal|shm) \d+$", line)]
    lines = [re.sub(r"\d{8}T\d{6}Z|\b\d{10}\b", "TIME", line) for line in lines]
    return Counter(f"{machine.name}: {line}" for line in set(lines))


def describe_store(cluster, machine):
    config = (machine.root / "etc/fleet/fleet.conf").read_text()
    servers = re.search(r"^etcd_servers=(.*)", config, re.M)
    files = f"--cacert={PKI}/machines-ca.pem", f"--cert={PKI}/machine.pem", f"--key={PKI}/machine.key"
    etcdctl = "etcdctl", f"--endpoints={servers[1] if servers else f'https://{machine.address}:2379'}", *files
    keys = machine.exec(*etcdctl, "get", "/fleet/", "--prefix", "--keys-only").ok().split()
    # Each run prints a token of its own, and the history tells of each.
    kinds = {key.split("/")[2] for key in keys} - {"history", "checkup", "report"}
    lines = [f"records of the kind {kind}" for kind in kinds]
    lines += [f"member {entry['primaryIP']}" for entry in machine.api("GET", "/fleet/v1/machines").body["machines"]]
    members = machine.api("GET", "/fleet/v1/cluster").body.get("members", [])
    lines += [f"member of the store {member['url']}" for member in members]
    if members:
        listed = json.loads(machine.exec(*etcdctl, "member", "list", "-w", "json").ok())["members"]
        lines += [f"member of etcd {member['peerURLs']} {member.get('isLearner', False)}" for member in listed]
    lines += [f"unit {name} {unit['currentState']}" for name, unit in cluster.units(machine).items()]
    doctor = machine.fleetctl("doctor")
    return Counter([*lines, f"doctor exits with {doctor.rc}", *(line for line in doctor.out.splitlines() if line.strip().startswith("!"))])


def describe(cluster):
    machines = cluster.running()
    return sum(map(describe_machine, machines), describe_store(cluster, machines[0]))


def await_settled(cluster):
    last, since = None, 0

    def is_settled():
        nonlocal last, since
        if (now := describe(cluster)) != last:
            last, since = now, time.monotonic()
        assert now["doctor exits with 0"], [line for line in now if line.strip().startswith("!")]
        return time.monotonic() - since > SETTLED_S

    wait_for(is_settled, WAIT_S, "the cluster has settled", DOCTOR_PAUSE_S)
    return last


def await_equal(cluster, expected):
    def is_equal():
        found = describe(cluster)
        assert found == expected, f"lacks {sorted(expected - found)}, and has {sorted(found - expected)}"
        return True

    wait_for(is_equal, WAIT_S, "the cluster equals one in which the command ran once", DOCTOR_PAUSE_S)


# ---- the rounds


@functools.cache
def library():
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "kill-step.so"
        subprocess.run(["gcc", "-O2", "-U_FORTIFY_SOURCE", "-shared", "-fPIC", "-o", path, TOP / "tests/lab/kill-step.c"], check=True)
        return path.read_bytes()


def run_counted(machine: Machine, command, n_steps) -> tuple[Result, list[str]]:
    """Run the command, and kill it after so many steps. Return the result, and the steps."""
    (machine.root / "run/kill-step.so").write_bytes(library())
    (machine.root / "run/kill-step.log").write_text("")
    variables = f"KILL_STEP={n_steps}", "KILL_STEP_LOG=/run/kill-step.log", "ASAN_OPTIONS=verify_asan_link_order=0", "LD_PRELOAD=/run/kill-step.so"
    result = machine.exec("env", *variables, *command, timeout_s=COMMAND_S)
    return result, (machine.root / "run/kill-step.log").read_text().splitlines()


class Enumeration:
    """The rounds of one story. `steps` are those of a command that is left alone."""

    def __init__(self, root, name):
        self.root, self.name = root, name
        self.expected = None
        self.steps = []
        self._play("uninterrupted", self._run_once)

    def _run_once(self, machine, command):
        result, self.steps = run_counted(machine, command, -1)
        assert self.steps, "no step was counted"
        return result.ok()

    def _play(self, title, run):
        function, n_machines = STORIES[self.name]
        cluster = Cluster(self.root, n_machines, n_etcd=0, configured=False)
        try:
            told = function(cluster)
            output = run(*next(told))
            try:
                told.send(output)
            except StopIteration:
                pass
            if self.expected is None:
                self.expected = await_settled(cluster)
            else:
                await_equal(cluster, self.expected)
            now = {machine: machine.main_pid(f"{machine.name}.service") for machine in cluster.processes}
            assert now == cluster.processes, f"units have lost their processes: {cluster.processes} became {now}"
            assert not (reports := cluster.new_sanitizer_reports()), reports
        except AssertionError as error:
            folder = tempfile.mkdtemp(prefix=f"fleet-{self.name}-")
            cluster.save_journals(folder)
            raise AssertionError(f"{self.name}, {title}: {error}\nthe journals are in {folder}") from error
        finally:
            cluster.down()

    def kill_after(self, n_steps):
        """Return whether the command had so many steps."""
        was_killed = False

        def run(machine, command):
            nonlocal was_killed
            result, steps = run_counted(machine, command, n_steps)
            was_killed = result.rc in KILLED
            if was_killed:
                result = machine.exec(*command, timeout_s=COMMAND_S)
            assert result.rc == 0, f"after {steps[-1:]}: {result}"
            return result.out

        self._play(f"killed after step {n_steps} {self.steps[n_steps - 1:n_steps]}", run)
        return was_killed

    def twice_at_once(self):
        """The story goes on with the output of the run that ended first, which the other must not have made void."""

        def run(machine, command):
            def timed(_):
                return machine.exec(*command, timeout_s=COMMAND_S).ok(), time.monotonic()

            with ThreadPoolExecutor(2) as pool:
                return min(pool.map(timed, range(2)), key=lambda done: done[1])[0]

        self._play("twice at once", run)

    def failures(self, first_step=1):
        """Play all rounds, and yield the message of each that fails."""
        try:
            self.twice_at_once()
        except AssertionError as error:
            yield str(error)
        for n_steps in itertools.count(first_step):
            try:
                if not self.kill_after(n_steps):
                    return
            except AssertionError as error:
                yield str(error)
                if n_steps > len(self.steps):
                    return
