# SPDX-License-Identifier: Apache-2.0
"""A few machines without etcd: the first serves its built-in store to the others."""

import re
import time
import unittest

from harness import BUSY, TTL_S, Cluster, ClusterTest, keep_journals_if_failed, let_pass, once_waiting, service, wait_for

PORT = 2379
STORE = "/var/lib/fleet/store.db"
UNITS = {f"unit{number}.service": service() for number in range(6)}
REJOIN_S = 2  # how soon every machine must be back


class Served(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(ClusterTest.install_root, 3, n_etcd=0, configured=False)
        cls.server, *cls.others = cls.cluster.machines
        cls.url = f"http://{cls.server.address}:{PORT}"
        cls.configure(cls.server, f"store_listen=127.0.0.1:{PORT},{cls.server.address}:{PORT}")
        for machine in cls.others:
            cls.configure(machine, f"etcd_servers={cls.url}")
        cls.cluster.wait_for_machines(cls.cluster.machines)

    @classmethod
    def tearDownClass(cls):
        cls.cluster.down()

    @staticmethod
    def configure(machine, *lines):
        text = "\n".join((f"agent_ttl={TTL_S}s", "verbosity=1", *lines, ""))
        machine.exec("sh", "-c", "mkdir -p /etc/fleet && cat >/etc/fleet/fleet.conf", stdin=text).ok()
        machine.exec("sh", "-c", "systemctl start fleet.socket && systemctl restart fleet.service", timeout_s=30).ok()

    def setUp(self):
        self.addCleanup(keep_journals_if_failed, self, self.cluster)

    def tearDown(self):
        for name in self.cluster.units():
            self.cluster.api("DELETE", f"/fleet/v1/units/{name}")
        wait_for(lambda: not any(machine.unit_files() for machine in self.cluster.machines), 20, "no unit is left")
        new = self.cluster.new_sanitizer_reports()
        self.assertFalse(new, "a sanitizer complained:\n" + "\n".join(new))

    def etcdctl(self, *words):
        return self.cluster.lab.call("host", "env", "ETCDCTL_API=3", "etcdctl", "--endpoints", self.url, *words)

    def revision(self):
        header = self.etcdctl("get", "/fleet/", "--prefix", "--keys-only", "--limit=1", "-w", "fields").ok()
        return int(next(line.split(" : ")[1] for line in header.splitlines() if line.startswith('"Revision"')))

    def start_units(self):
        self.cluster.start(UNITS).ok()
        self.cluster.wait_active(*UNITS)

    def pids(self):
        """Return the main process of each unit on each machine that runs it; none may restart or move."""
        return {(unit, machine.name): pid for unit in UNITS for machine in self.cluster.machines if (pid := machine.main_pid(unit))}

    def all_are_there(self, machine):
        """Check that this machine sees every machine, and every unit where it runs."""
        return (machine.api("GET", "/fleet/v1/machines").status == 200 and len(self.cluster.machine_ids(machine)) == 3
                and len([state for state in self.cluster.states(machine) if state["systemdActiveState"] == "active"]) == len(UNITS))

    def test_units_run_and_move(self):
        self.start_units()
        self.assertEqual({name for _, name in self.pids()}, {"m1", "m2", "m3"})
        self.others[1].power_off()
        wait_for(lambda: len(self.cluster.machine_ids()) == 2, 20, "the machine is lost")
        self.cluster.wait_active(*UNITS)
        self.others[1].power_on()
        self.others[1].exec("systemctl", "start", "fleet.socket", "fleet.service", timeout_s=30).ok()
        self.cluster.wait_for_machines(self.cluster.machines)

    def test_the_daemon_that_serves_is_killed(self):
        """tests/soak/serving does this more often, and under load."""
        self.start_units()
        pids, revision = self.pids(), self.revision()
        for how in ("kill -KILL $MAINPID", "systemctl restart fleet", "kill -KILL $MAINPID"):
            before = self.server.daemon_pid()
            self.server.exec("sh", "-c", how.replace("$MAINPID", str(before))).ok()
            wait_for(lambda: self.server.daemon_pid() not in (before, 0), 10, "another fleetd runs")
            started = time.monotonic()
            for machine in self.cluster.machines:
                wait_for(lambda machine=machine: self.all_are_there(machine), 20, f"{machine} is back")
            self.assertLess(time.monotonic() - started, BUSY * REJOIN_S * (5 if self.server.daemon_is_sanitized() else 1))
            self.assertEqual(self.pids(), pids)
            now = self.revision()
            self.assertGreaterEqual(now, revision)
            revision = now
        self.assertNotIn("corrupt", self.server.journal())

    def test_the_daemon_that_serves_hangs(self):
        """A daemon hangs like this if its disk does."""
        self.start_units()
        pids, daemon = self.pids(), str(self.server.daemon_pid())
        self.server.exec("kill", "-STOP", daemon).ok()
        try:
            let_pass(3 * TTL_S)
        finally:
            self.server.exec("kill", "-CONT", daemon).ok()
        for machine in self.cluster.machines:
            wait_for(lambda machine=machine: self.all_are_there(machine), 20, f"{machine} is back")
        let_pass(TTL_S)
        self.assertEqual(self.pids(), pids)

    def test_the_machine_that_serves_is_lost(self):
        self.start_units()
        left = {key: pid for key, pid in self.pids().items() if key[1] != self.server.name}
        self.server.power_off()
        for machine in self.others:
            wait_for(lambda machine=machine: machine.api("GET", "/fleet/v1/units").status == 503, 20, f"{machine} says so")
        let_pass(2 * TTL_S)
        self.assertEqual({key: pid for key in left if (pid := self.machine_named(key[1]).main_pid(key[0]))}, left)
        self.server.power_on()
        self.server.exec("systemctl", "start", "fleet.socket", "fleet.service", timeout_s=30).ok()
        self.cluster.wait_for_machines(self.cluster.machines)
        self.cluster.wait_active(*UNITS, timeout_s=20)
        self.assertEqual({key: pid for key, pid in self.pids().items() if key in left}, left)

    def test_the_machine_that_serves_shuts_down(self):
        self.start_units()
        # Slow machines: by the time they hear of the move, no unit runs on the server any more.
        daemons = {machine: str(machine.daemon_pid()) for machine in self.others}
        for machine, pid in daemons.items():
            machine.exec("kill", "-STOP", pid).ok()
        try:
            self.server.exec("systemctl", "poweroff")
            wait_for(lambda: "Serving the store until" in self.server.journal(), 10, "the server waits for the others")
        finally:
            for machine, pid in daemons.items():
                machine.exec("kill", "-CONT", pid).ok()
        wait_for(lambda: not self.server.is_on(), 20, "the machine is off")
        wait_for(lambda: all(any(machine.is_active(unit) for machine in self.others) for unit in UNITS), what="all units run on the others")
        self.server.power_on()
        self.cluster.wait_for_machines(self.cluster.machines)

    def test_a_restored_lock_does_not_start_a_second_copy(self):
        """The log is shared by all machines. The other unit never moves."""
        home, other = self.others
        log = self.cluster.lab.state / "shared/copies"

        def exclusive(machine):
            return ("[Service]\nExecStart=/bin/sh -c 'echo start >>/lab/copies; exec sleep infinity'\nTimeoutStopSec=2\n"
                    f"ExecStop=/bin/sh -c 'sleep 1.5; echo stop >>/lab/copies'\n[X-Fleet]\nExclusive=true\nMachineID={machine.id}\n")

        self.cluster.start({"stays.service": service(fleet_lines=["Exclusive=true", f"MachineID={home.id}"]), "moves.service": exclusive(home)}).ok()
        self.server.exec("fleetd", "store", "backup", "--force", "/root/backup").ok()
        self.cluster.put_unit("moves.service", exclusive(other))
        self.cluster.fleetctl("start", "--replace", "moves.service").ok()

        pid = home.main_pid("stays.service")
        self.server.exec("sh", "-c", once_waiting("fleetd store restore --wait /root/backup")).ok()
        held = wait_for(lambda: self.etcdctl("get", "/fleet/held/", "--prefix", "--keys-only").ok())
        self.assertLessEqual(held.count("/moves.service"), 1, held)
        wait_for(lambda: home.is_active("moves.service") and not other.main_pid("moves.service"), 30, "it is back")
        wait_for(lambda: len(log.read_text().split()) % 2 == 1)
        self.assertRegex(log.read_text(), r"\A(start\nstop\n)+start\n\Z")
        self.assertEqual(home.main_pid("stays.service"), pid)
        for machine in self.others:
            machine.exec("systemctl", "restart", "fleet.service", timeout_s=30).ok()

    def test_a_unit_that_the_backup_lacks_keeps_its_lock(self):
        first, second = self.others
        stop = "/bin/sh -c 'until test -e /run/may-stop; do sleep 0.1; done'"

        def exclusive(machine):
            return {"late.service": f"[Service]\nExecStart=/bin/sleep infinity\nExecStop={stop}\n[X-Fleet]\nExclusive=true\nMachineID={machine.id}\n"}

        for machine in self.others:
            self.addCleanup((machine.root / "run/may-stop").unlink, missing_ok=True)
        (second.root / "run/may-stop").touch()
        first.exec("systemctl", "stop", "fleet.socket", "fleet.service", timeout_s=30).ok()
        wait_for(lambda: first.id not in self.cluster.machine_ids(), what="it has left")
        self.server.exec("fleetd", "store", "backup", "--force", "/root/backup").ok()
        first.begin_daemon()
        self.cluster.wait_for_machines(self.cluster.machines)
        self.cluster.start(exclusive(first)).ok()
        member = self.etcdctl("get", f"/fleet/machine/{first.id}", "-w", "fields").ok().partition('"Key"')[2]
        self.server.exec("sh", "-c", once_waiting("fleetd store restore --wait /root/backup")).ok()
        self.server.exec("fleetd", "store", "check").ok()
        lease = re.search(r'"Lease" : \d+', member)[0]
        self.assertIn(lease, wait_for(lambda: self.etcdctl("get", f"/fleet/machine/{first.id}", "-w", "fields").ok()), "its lease must end before its lock")
        for machine in self.others:
            machine.exec("systemctl", "restart", "fleet.service", timeout_s=30).ok()

        self.cluster.put_unit("late.service", exclusive(second)["late.service"])
        wait_for(lambda: self.cluster.fleetctl("start", "--no-block", "late.service").ok())
        try:
            wait_for(lambda: "which may still run it" in self.cluster.fleetctl("why", "-n", "0", "late").out, 10, "it waits for the lock")
            self.assertEqual((bool(first.main_pid("late.service")), second.main_pid("late.service")), (True, 0))
        finally:
            (first.root / "run/may-stop").touch()
        wait_for(lambda: second.is_active("late.service"), 20)

    def test_the_store_goes_back_to_a_backup(self):
        self.start_units()
        pids, revision = self.pids(), self.revision()
        self.server.exec("fleetd", "store", "backup", "--force", "/root/backup").ok()
        late = {f"late{number}.service": service() for number in range(3)}
        self.cluster.start(late).ok()
        self.cluster.wait_active(*late)
        # A daemon restarted with the older records assumes that someone stopped the later-stopped unit by hand.
        touched = [unit for unit in UNITS if not self.server.is_active(unit)][:2]
        self.cluster.fleetctl("stop", touched[0]).ok()
        self.cluster.fleetctl("destroy", touched[1]).ok()

        self.server.exec("sh", "-c", once_waiting("fleetd store restore --wait /root/backup")).ok()
        wait_for(lambda: not any(set(late) & set(machine.unit_files()) for machine in self.cluster.machines), 20, "what the backup does not have is gone")
        wait_for(lambda: all(any(m.is_active(unit) for m in self.cluster.machines) for unit in UNITS), 20, "what it has is back")
        self.assertGreater(self.revision(), revision)
        for machine in self.others:
            machine.exec("systemctl", "restart", "fleet.service", timeout_s=30).ok()
        for machine in self.cluster.machines:
            wait_for(lambda machine=machine: self.all_are_there(machine), 20, f"{machine} is back")
        untouched = {key: pid for key, pid in pids.items() if key[0] not in touched}
        self.assertEqual({key: pid for key, pid in self.pids().items() if key[0] not in touched}, untouched)

    def machine_named(self, name):
        return next(machine for machine in self.cluster.machines if machine.name == name)

    def test_what_is_told_of_it(self):
        journal = self.server.journal()
        self.assertIn(f"Store: built-in, {STORE} (store_listen is configured)", journal)
        self.assertIn(f"Serving the built-in store at {self.server.address}:{PORT}", journal)
        self.assertIn(f"store_listen={self.server.address}:{PORT} has no TLS and no passwords: whoever reaches this address", journal)
        self.assertNotIn(f"store_listen=127.0.0.1:{PORT} has no TLS", journal)
        for library in ("fleet-tls.so", "libssl", "libcrypto"):
            self.assertNotIn(library, self.server.daemon_file("maps"))
        self.assertIn(self.server.address, self.etcdctl("member", "list").ok())
        self.etcdctl("endpoint", "health").ok()

    def test_etcd_and_serving_exclude_each_other(self):
        checked = self.others[0].exec("sh", "-c", f"printf 'etcd_servers={self.url}\\nstore_listen=2379\\n' >/root/both.conf; "
                                      "systemd-run --wait --pipe --quiet fleetd --config=/root/both.conf")
        self.assertNotEqual(checked.rc, 0)
        self.assertIn("store_listen is set, but this machine's records are in etcd, since etcd_servers is set", checked.out + checked.err)


if __name__ == "__main__":
    unittest.main()
