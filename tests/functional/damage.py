# SPDX-License-Identifier: Apache-2.0
"""Damages each file of the state directory in each way, on machines that run. The files are those of the table in lib/base/system/state.c.

In each row fleetd is ended, the file is damaged, and fleetd starts again. Then fleet must repair it, or `doctor` must exit with 1 and name a
command, which is run. In the end the machine must be whole: doctor is content, its certificate can be renewed, and it starts a unit with a
secret. No other unit may have lost its process.
"""

import re
import time

from harness import BUSY, DOCTOR_PAUSE_S, TOP, Cluster, service, wait_for
from joined import join_arguments, store_arguments, write_config

STATE = "/var/lib/fleet"
EARLIER, FOREIGN = "/root/earlier", "/root/foreign"
TTL_S = 30  # longer than any row, so that no unit moves
WAIT_S = 60
REMEDY = r"'((?:fleetd (?:restore|init|join --force|secrets-key import)|systemctl restart fleet-etcd)[^']*)'"

# $file is in the state directory.
DAMAGES = {
    "missing": "rm -r $file",
    "empty": "if [ -d $file ]; then rm -f $file/*; else : >$file; fi",
    "truncated": "for one in $(find $file -type f); do truncate -s $(($(stat -c %s $one) / 2)) $one; done",
    "earlier": f"rm -r $file && cp -r {EARLIER}/$file $file",
    "foreign": f"rm -r $file && cp -r {FOREIGN}/$file $file",
}


def state_files():
    names = re.findall(r'^ +\[STATE_\w+\] = \{ "([^"]+)"', (TOP / "lib/base/system/state.c").read_text(), re.M)
    assert "store.db" in names, names
    return names


def fleetd(machine, *arguments, stdin=None):
    return machine.exec("fleetd", *arguments, stdin=stdin, timeout_s=240).ok()


def snapshot(machine):
    """Return its state directory as text. SQLite's log is part of the file once fleetd has ended."""
    machine.end_daemon()
    archive = machine.exec("sh", "-c", f"tar -C {STATE} -c . | base64").ok()
    machine.begin_daemon()
    return archive


def unpack(machine, archive, folder):
    machine.exec("sh", "-c", f"mkdir -p {folder} && base64 -d | tar -C {folder} -x", stdin=archive).ok()


class Damaged:
    """A cluster of m1, which has the store, and m2. m3 and m4 are another one, from which files are taken."""

    def __init__(self, root, is_replicated):
        self.cluster = Cluster(root, 4, n_etcd=0, configured=False)
        self.machines = self.first, self.second = self.cluster.machines[:2]
        self.options = ("--replicated",) if is_replicated else ()
        self.n_probes = 0

    def set_up(self):
        for first, second in self.machines, self.cluster.machines[2:]:
            write_config(first, f"agent_ttl={TTL_S}s")
            fleetd(second, "join", *join_arguments(fleetd(first, "init", *self.options)))
            first.exec("fleetctl", "secret", "set", "word", stdin="the secret").ok()
            for machine in first, second:
                first.put_unit(f"{machine.name}.service", service(fleet_lines=[f"MachineID={machine.id}"]))
            first.fleetctl("start", f"{first.name}.service", f"{second.name}.service").ok()
            fleetd(first, "backup")
            for machine in first, second:
                wait_for(lambda m=machine: all(list((m.root / STATE[1:]).glob(name)) for name in ("witness", "schedule", "backups/*.backup")), WAIT_S)
        for machine, other in zip(self.machines, self.cluster.machines[2:]):
            unpack(machine, snapshot(other), FOREIGN)
            unpack(machine, snapshot(machine), EARLIER)
            other.power_off()
        self.processes = self.list_processes()
        for machine in self.machines:
            wait_for(lambda m=machine: self.is_whole(m), WAIT_S, pause_s=DOCTOR_PAUSE_S)

    def list_processes(self):
        return [machine.main_pid(f"{machine.name}.service") for machine in self.machines]

    def rows(self):
        """Files that exist only during a command have none here; tests/soak/interruptions leaves those behind."""
        return [(machine, name, damage) for machine in self.machines for name in state_files() for damage in DAMAGES
                if all((machine.root / folder[1:] / name).exists() for folder in (EARLIER, FOREIGN))]

    def is_whole(self, machine):
        for one in self.machines:
            one.fleetctl("doctor").ok()
        machine.exec("/usr/lib/fleet/fleet-admin", "renew", "--force").ok()
        self.n_probes += 1
        name = f"probe-{self.n_probes}.service"
        lines = ["Type=oneshot", "RemainAfterExit=yes"]
        machine.put_unit(name, service("/bin/grep -qx 'the secret' %d/word", None, lines, [f"MachineID={machine.id}", "Secret=word"]))
        try:
            machine.fleetctl("start", "--block-attempts=20", name).ok()
            return wait_for(lambda: machine.is_active(name), 3)
        finally:
            machine.fleetctl("destroy", name)

    def carry_out(self, machine, words):
        other = self.first if machine is self.second else self.second
        if words[0] == "restart":
            self.first.exec("systemctl", *words).ok()
            return
        if words[0] == "join":
            printed = self.first.fleetctl("create-token", *(["--store"] if "--store" in words else [])).ok()
            words += (store_arguments if "--store" in words else join_arguments)(printed)
        fleetd(machine, *words, stdin=fleetd(other, "secrets-key", "export") if "import" in words else None)

    def play(self, machine, name, damage):
        """Return the commands that were needed."""
        commands = []
        if name in ("store.db", "authority") or name.startswith("authority/"):
            fleetd(self.first, "backup")
        if name == "store.db":
            self.await_witness()
        machine.end_daemon()
        # fleet compares the times of files in whole seconds.
        wait_for(lambda: time.time() > int((machine.root / STATE[1:] / "pki/machine.pem").stat().st_ctime) + 1.1)
        machine.exec("sh", "-ec", f"cd {STATE}; file={name}; rm -f $file-wal $file-shm; {DAMAGES[damage]}").ok()
        machine.begin_daemon()
        wait_for(lambda: machine.exec("pgrep", "-f", "fleet-admin [c]heck").rc == 1, WAIT_S, "fleetd has judged its files")
        deadline = time.monotonic() + WAIT_S * BUSY
        while True:
            doctor = machine.fleetctl("doctor")
            named = re.search(REMEDY, " ".join(doctor.out.split()))
            if doctor.rc == 1 and named and named[1] not in commands:
                self.carry_out(machine, named[1].split()[1:])
                commands.append(named[1])
            try:
                if self.is_whole(machine):
                    break
            except AssertionError as error:
                assert time.monotonic() < deadline, f"not repaired, after {commands or 'no command'}: {error}"
                time.sleep(DOCTOR_PAUSE_S)
        assert self.list_processes() == self.processes, "units have lost their processes"
        assert not (reports := self.cluster.new_sanitizer_reports()), reports
        return commands

    def await_witness(self):
        wait_for((self.first.root / STATE[1:] / "witness").exists, WAIT_S)
