# SPDX-License-Identifier: Apache-2.0
"""A cluster of 2.4.0 is upgraded in place, machine by machine, while its units run (docs/guides/upgrading.md):

    tests/upgrade/build-release && tests/functional/run --tests tests/upgrade

FLEET_BEFORE=ROOT in the environment names another installation to begin with.
"""

import shutil
import unittest

from doctor import OPEN_STORE
from harness import Cluster, ClusterTest, keep_journals_if_failed, service, wait_for
from upgrading import TTL_S, former_root, upgrade

OLD, NEW = "old", "new"
SOCKET = "/run/echo.sock"
CONNECT = f"import socket; socket.socket(socket.AF_UNIX).connect('{SOCKET}')"


def job(name, fleet_lines=()):
    """A job that adds a line to a file for each run."""
    return service(f"/bin/sh -c 'echo {name} >>/var/tmp/runs'", service_lines=["Type=oneshot"], fleet_lines=fleet_lines)


STARTED = {
    "plain.service": service(),
    "global.service": service(fleet_lines=["Global=true"]),
    "exclusive.service": service(fleet_lines=["Exclusive=true"]),
    "job.service": job("job"),
    "global-job.service": job("global-job", ["Global=true"]),
    "tick.timer": "[Timer]\nOnCalendar=*:*:0/2\nAccuracySec=1ms\nPersistent=true\n\n[X-Fleet]\nMachineOf=tick.service\n",
    "echo.socket": f"[Socket]\nListenStream={SOCKET}\n\n[X-Fleet]\nMachineOf=echo.service\n",
}
ACTIVATED = {"tick.service": service("/bin/touch /var/tmp/tick", service_lines=["Type=oneshot"]), "echo.service": service()}
FOLDER = {
    "fleet.set": "shop\n",
    "web@.service": service(fleet_lines=["Instances=2", "File=web.conf"]),
    "web.conf": "port 80\n",
    "migrate.service": job("migrate"),
}
LASTING = ["plain.service", "global.service", "exclusive.service", "tick.timer", "echo.socket", "echo.service", "web@1.service", "web@2.service"]
RUNS = ["global-job"] * 3 + ["job", "migrate"]


class Upgrade:
    """The story, for any store."""

    store = ""

    def setUp(self):
        self.roots = {OLD: former_root(), NEW: ClusterTest.install_root}
        self.cluster = Cluster(self.roots[OLD], 3, ttl_s=TTL_S, store=self.store)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        self.machines = self.cluster.machines
        self.versions = dict.fromkeys(self.machines, OLD)
        self.n_updates = 0
        for machine in self.machines:
            for version, root in self.roots.items():
                shutil.copy(root / "usr/bin/fleetctl", machine.root / f"usr/local/bin/fleetctl-{version}")
            (machine.root / "root/shop").mkdir()
            for name, text in FOLDER.items():
                (machine.root / "root/shop" / name).write_text(text)

    def test_upgrade_machine_by_machine(self):
        self.start_units()
        before = self.processes()
        for n_done, machine in enumerate(self.machines, 1):
            upgrade(self.cluster, machine)
            self.versions[machine] = NEW
            # Each version leads a mixed cluster once.
            if n_done < len(self.machines):
                self.elect(self.machines[-1] if n_done == 1 else machine)
            self.update(machine)
            self.update(self.machines[-1])
            self.check_clients(machine)
            self.check_records()
            self.check_timer()
            self.assertEqual(self.processes(), before, self.versions)
            self.assertEqual(self.runs(), RUNS, self.versions)

    def fleetctl(self, version, machine, *arguments):
        return machine.exec("env", "--chdir=/root", f"fleetctl-{version}", *arguments).ok()

    def start_units(self):
        first = self.machines[0]
        for name, text in {**STARTED, **ACTIVATED}.items():
            first.put_unit(name, text)
        first.fleetctl("load", *ACTIVATED).ok()
        first.fleetctl("start", *STARTED).ok()
        self.write_changing()
        self.fleetctl(OLD, first, "apply", "shop")
        self.cluster.placed_on("echo.socket").exec("python3", "-c", CONNECT).ok()
        self.cluster.wait_active(*LASTING)
        self.assertEqual(self.runs(), RUNS)

    def elect(self, wanted):
        """Make a machine the leader: the others stop standing for election until it has won."""
        if wait_for(self.cluster.leader) is wanted:
            return
        others = [machine for machine in self.machines if machine is not wanted]
        for machine in others:
            self.reconfigure(machine, "echo disable_engine=true >>/etc/fleet/fleet.conf")
        wait_for(lambda: self.cluster.leader() is wanted, what=f"{wanted} leads")
        for machine in others:
            self.reconfigure(machine, "sed -i /^disable_engine=/d /etc/fleet/fleet.conf")

    def reconfigure(self, machine, command):
        machine.exec("sh", "-c", f"{command} && systemctl reload fleet").ok()

    def write_changing(self):
        """Give new contents to the two units that are not expected to keep their processes. One requires the other."""
        self.n_updates += 1
        text = service(description=f"update {self.n_updates}", service_lines=[f"Environment=UPDATE={self.n_updates}"])
        needs = "[Unit]\nRequires=changing.service\nAfter=changing.service\n[X-Fleet]\nMachineOf=changing.service\n"
        for machine in self.machines:
            (machine.root / "root/shop/changing.service").write_text(text)
            (machine.root / "root/shop/needing.service").write_text(text + needs)

    def update(self, machine):
        """Apply a change with the machine's own fleetctl, so that each version writes records for the other to read."""
        self.write_changing()
        self.fleetctl(self.versions[machine], machine, "apply", "--healthy-for=0", "shop")
        home = self.cluster.placed_on("changing.service")
        for name in "changing.service", "needing.service":
            wait_for(lambda name=name: f"UPDATE={self.n_updates}\0" in (home.root / f"proc/{home.main_pid(name)}/environ").read_text(),
                     what=f"{name} runs in its new version")

    def check_clients(self, machine):
        """Both clients, through this daemon and through another: the folder needs no change, and the history is complete."""
        for version in self.roots:
            for server in (machine, self.machines[self.machines.index(machine) - 1]):
                self.fleetctl(version, server, "plan", "--exit-code", "--prune", "shop")
                self.assertLessEqual(set(LASTING), set(self.fleetctl(version, server, "list-units", "--no-legend", "--fields=unit").split()))
                history = self.fleetctl(version, server, "history", "changing.service")
                self.assertEqual(len(history.splitlines()[1:]), min(self.n_updates, 6), history)

    def check_records(self):
        """A doctor of each version reads all records, and finds no problem but the lab's open store."""
        for machine in {version: machine for machine, version in self.versions.items()}.values():
            def is_healthy(machine=machine):
                reply = machine.api("GET", "/fleet/v1/doctor")
                problems = [finding for finding in reply.body.get("findings", []) if not finding.get("note") or finding["check"] == "records"]
                problems = [finding for finding in problems if OPEN_STORE not in finding["what"]]
                assert reply.status == 200 and not problems, problems or str(reply)
                return True

            wait_for(is_healthy, what=f"doctor on {machine} finds no problem")

    def check_timer(self):
        mark = self.cluster.placed_on("tick.timer").root / "var/tmp/tick"
        mark.unlink(missing_ok=True)
        wait_for(mark.exists, what="the timer fires")

    def processes(self):
        """Return (machine, unit) -> its main process and the ID of its invocation, which timers and sockets have, too."""
        found = {}
        for machine in self.machines:
            for block in machine.exec("systemctl", "show", "-pId,ActiveState,MainPID,InvocationID", *LASTING).ok().strip().split("\n\n"):
                row = dict(line.split("=", 1) for line in block.splitlines())
                if row["ActiveState"] == "active":
                    found[machine.name, row["Id"]] = row.get("MainPID"), row["InvocationID"]
        self.assertEqual(sorted(unit for _, unit in found), sorted(LASTING + ["global.service"] * 2))
        return found

    def runs(self):
        paths = [machine.root / "var/tmp/runs" for machine in self.machines]
        return sorted(name for path in paths if path.exists() for name in path.read_text().split())


class Etcd(Upgrade, unittest.TestCase):
    store = "etcd"


class Builtin(Upgrade, unittest.TestCase):
    """The first machine serves its store, and so is the first to be upgraded."""

    store = "served"
