# SPDX-License-Identifier: Apache-2.0
"""units/examples/app on a cluster, for test_application.py and tests/soak/application. It judges by the machines' systemd and journals, and by
HAProxy, not by what fleet reports."""

import contextlib
import csv
import json
import shutil
from dataclasses import dataclass, field

from entry import Entry
from harness import TOP, wait_for
from transfers import set_repository

EXAMPLE = TOP / "units/examples/app"
HOST = "notes.example.com"
STATISTICS = """import socket
proxy = socket.socket(socket.AF_UNIX)
proxy.connect("/run/fleet-entry-proxy/stats")
proxy.send(b"show stat\\n")
print(proxy.makefile().read())"""
WEBS = [f"web@{i}.service" for i in (1, 2, 3)]
# MESSAGE_ID of systemd's "Starting ..", and of "Started .." or "Finished ..".
STARTING, STARTED = "7d4958e842da4a758f6c1cdc7b36dcc5", "39f53479d3a045ac8e11786248231fbf"


@dataclass
class Load:
    """The outcome of the requests."""

    sent: int = 0
    lost: list = field(default_factory=list)
    pages: dict = field(default_factory=dict)  # answer -> how often
    retries: int = 0  # HAProxy's; the client has none
    slowest_s: float = 0


class Application:
    def __init__(self, cluster):
        self.cluster, self.door = cluster, cluster.machines[0]
        self.version = 1
        (self.door.root / "root/units").mkdir(parents=True, exist_ok=True)
        shutil.copytree(EXAMPLE, self.door.root / "root/units/app")
        installed = max((self.door.root / "usr/lib/postgresql").iterdir()).name
        self.edit("db.service", "/postgresql/15/", f"/postgresql/{installed}/")
        self.entry = Entry(cluster, self.door.address)
        self.entry.share_key()
        self.entry.point(HOST)
        self.entry.apply().ok()
        self.set_secret("db-password", "first")
        set_repository(cluster)

    def set_secret(self, name, value, *flags):
        self.door.exec("fleetctl", "secret", "set", *flags, name, stdin=value, timeout_s=300).ok()

    def fleetctl(self, *words):
        return self.door.fleetctl(*words, timeout_s=300).ok()

    def apply(self):
        return self.fleetctl("apply", "app")

    def edit(self, name, old, new):
        path = self.door.root / "root/units/app" / name
        text = path.read_text()
        assert old in text, f"{name} lacks {old}"
        path.write_text(text.replace(old, new))

    def update(self):
        self.edit("notes.py", f"VERSION = {self.version}", f"VERSION = {self.version + 1}")
        self.version += 1
        return self.apply()

    def curl(self, *words, machine=None):
        return self.entry.curl(f"https://{HOST}/", "-f", *words, at=(machine or self.door).address).ok()

    def webs(self):
        """Return instance -> the machine whose systemd runs it."""
        return {name: machine for machine in self.cluster.running() for name in machine.active_services(WEBS)}

    def home(self, unit):
        [machine] = [machine for machine in self.cluster.running() if unit in machine.unit_files()]
        return machine

    def drainable(self):
        """Return a machine with a web server, and without data."""
        return next(machine for machine in self.webs().values() if machine is not self.home("db.service"))

    def statistics(self):
        """Return HAProxy's rows by the name of the server; BACKEND has the sums."""
        table = self.door.exec("python3", "-c", STATISTICS).ok()
        return {row["svname"]: row for row in csv.DictReader(table.splitlines()) if row["# pxname"] == "_http._tcp.web" and row["svname"] != "hold"}

    def wait_for_servers(self, number):
        def has_them():
            return [row["status"] for name, row in self.statistics().items() if name != "BACKEND"].count("UP") == number and self.curl()

        wait_for(has_them, 20, f"the entry has a certificate, and {number} servers")

    def retries(self):
        sums = self.statistics()["BACKEND"]
        return int(sums["wretr"]) + int(sums["wredis"])

    @contextlib.contextmanager
    def load(self, rate):
        """Send so many requests a second to the entry. The Load is filled in at the end."""
        load, before = Load(), self.retries()
        with self.entry.visitors(rate, HOST) as outcome:
            yield load
        load.lost, load.pages, load.slowest_s = outcome["failures"], outcome["pages"], outcome["slowest_s"]
        load.sent = len(load.lost) + sum(load.pages.values())
        load.retries = self.retries() - before

    def journal_times(self, message_id):
        """Return (unit, machine, microseconds) for these messages of systemd since each machine's boot. All machines have one clock."""
        found = []
        for machine in self.cluster.running():
            machine.exec("journalctl", "--sync").ok()
            for line in machine.exec("journalctl", "--output=json", f"MESSAGE_ID={message_id}").ok().splitlines():
                entry = json.loads(line)
                if entry.get("JOB_RESULT", "done") == "done":
                    found.append((entry.get("UNIT", ""), machine, int(entry["_SOURCE_REALTIME_TIMESTAMP"])))
        return found

    def early_starts(self, with_job):
        """Return the starts that began before what they wait for had started. After a boot the job does not run again."""
        began, ended = self.journal_times(STARTING), self.journal_times(STARTED)
        waits = {"web@": ["db.", "migrate."] if with_job else ["db."], **({"migrate.": ["db."]} if with_job else {})}
        early = []
        for waiter, needs in waits.items():
            starts = [start for start in began + ended if start[0].startswith(waiter)]
            assert starts, f"no journal has a start of {waiter}"
            for need in needs:
                ready_us = min(at_us for unit, _, at_us in ended if unit.startswith(need))
                early += [f"{unit} on {machine.name}, {(ready_us - at_us) / 1e6:.2f} s before {need}" for unit, machine, at_us in starts if at_us < ready_us]
        return early
