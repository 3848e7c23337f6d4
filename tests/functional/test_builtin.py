# SPDX-License-Identifier: Apache-2.0
"""One machine without any configuration: the built-in store, from the first start through crashes and a reboot."""

import unittest

import tiers
from harness import Cluster, ClusterTest, keep_journals_if_failed, let_pass, service, wait_for

STORE = "/var/lib/fleet/store.db"
LISTENER = "import socket, time; s = socket.create_server(('127.0.0.1', 2379)); print('on', flush=True); time.sleep(600)"
BACKUP = "import sqlite3; sqlite3.connect('/root/store.db').backup(sqlite3.connect('/root/backup.db'))"
UNITS = {f"unit{number}.service": service() for number in range(5)}


@tiers.twice
class Builtin(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(ClusterTest.install_root, 1, n_etcd=0, configured=False)
        cls.machine = cls.cluster.machines[0]

    @classmethod
    def tearDownClass(cls):
        cls.cluster.down()


    def setUp(self):
        self.fresh()
        self.addCleanup(keep_journals_if_failed, self, self.cluster)

    def tearDown(self):
        new = self.cluster.new_sanitizer_reports()
        self.assertFalse(new, "a sanitizer complained:\n" + "\n".join(new))

    def run_fleet(self):
        self.machine.exec("systemctl", "start", "fleet.socket", "fleet.service", timeout_s=30).ok()

    def rerun_fleet(self):
        self.machine.exec("systemctl", "restart", "fleet.service", timeout_s=30).ok()

    def fresh(self):
        """Reset the machine to the state after installation: no configuration, no state, no unit."""
        self.machine.exec("systemctl", "daemon-reload").ok()
        if self.machine.exec("systemctl", "is-active", "fleet.service").rc == 0 and self.is_up():
            # A test that has failed may leave a store that refuses changes. The next store stops its units.
            if all(self.machine.api("DELETE", f"/fleet/v1/units/{name}").status != 503 for name in self.cluster.units()):
                wait_for(lambda: not self.machine.unit_files(), 20, "no unit is left")
        self.machine.exec("systemctl", "stop", "fleet.service", timeout_s=30)
        self.machine.exec("sh", "-c", "rm -rf /var/lib/fleet /etc/fleet/fleet.conf /run/fleet/lease").ok()
        self.machine.exec("journalctl", "--rotate")
        self.machine.exec("journalctl", "--vacuum-time=1s")

    def is_up(self):
        return self.machine.api("GET", "/fleet/v1/machines").status == 200

    def up(self):
        wait_for(self.is_up, 10, "the API answers")

    def start_units(self):
        self.cluster.start(UNITS).ok()
        self.cluster.wait_active(*UNITS)

    def pids(self):
        return {unit: self.machine.main_pid(unit) for unit in UNITS}

    def maps(self):
        return self.machine.exec("cat", f"/proc/{self.machine.daemon_pid()}/maps").ok()

    def joined(self):
        return self.machine.journal().count("is a member of the cluster as")

    def said(self, text):
        return wait_for(lambda: text in self.machine.journal(), 10, f"the log says: {text}")

    def test_nothing_to_configure(self):
        self.run_fleet()
        self.up()
        self.start_units()
        self.said(f"Store: built-in, {STORE} (no etcd is configured)")
        self.assertEqual(len(self.cluster.machine_ids()), 1)
        self.assertIn("libsqlite3", self.maps())
        self.assertEqual(self.machine.exec("stat", "-c", "%a", "/var/lib/fleet", STORE).ok().split(), ["700", "600"])

    def test_restarts_and_crashes_touch_no_unit(self):
        self.run_fleet()
        self.up()
        self.start_units()
        pids = self.pids()
        n_joined = self.joined()
        for how in (("restart", "fleet.service"), ("kill", "-s", "KILL", "fleet.service"), ("restart", "fleet.service")):
            before = self.machine.daemon_pid()
            self.machine.exec("systemctl", *how, timeout_s=30).ok()
            wait_for(lambda: self.machine.daemon_pid() not in (before, 0), 10, "another fleetd runs")
            self.up()
            self.cluster.wait_active(*UNITS)
            self.assertEqual(self.pids(), pids)
        wait_for(lambda: self.joined() - n_joined >= 3, what="the log has the last start")
        self.assertEqual(self.joined() - n_joined, 3)
        for name in "fleet.service", "fleet.socket", *self.machine.show("fleet.service", "ConsistsOf").split():
            self.assertEqual(self.machine.show(name, "StartLimitIntervalUSec"), "0", f"a few more crashes would leave {name} failed")

    def test_a_reboot_brings_everything_back(self):
        self.run_fleet()
        self.up()
        self.start_units()
        self.machine.power_off()
        self.machine.power_on()
        self.run_fleet()
        self.up()
        self.cluster.wait_active(*UNITS, timeout_s=20)

    def test_a_corrupt_file_stops_nothing(self):
        self.run_fleet()
        self.up()
        self.start_units()
        pids = self.pids()
        daemon = self.machine.daemon_pid()
        self.machine.exec("kill", "-STOP", daemon).ok()
        self.machine.exec("cp", STORE, f"{STORE}-wal", "/root").ok()  # only now: fleetd refuses a copy that lacks a change
        self.machine.exec("python3", "-c", BACKUP).ok()
        self.machine.exec("sh", "-c", f"echo nonsense >{STORE}; rm {STORE}-wal; kill -KILL {daemon}").ok()
        self.said(f"{STORE} is corrupt and was moved aside as {STORE}.corrupt")
        self.assertEqual(self.machine.api("GET", "/fleet/v1/units").status, 503)
        self.machine.exec("systemctl", "kill", "-s", "KILL", "fleet.service").ok()
        self.said("cannot be used: the store has lost its records")
        self.assertEqual(self.pids(), pids)

        self.machine.exec("mv", "/root/backup.db", STORE).ok()
        self.up()
        self.cluster.wait_active(*UNITS)
        self.assertEqual(self.pids(), pids)
        self.assertEqual(self.machine.exec("cat", f"{STORE}.corrupt").ok(), "nonsense\n")

    def test_a_file_without_the_last_change_before_a_crash_is_refused(self):
        self.run_fleet()
        self.up()
        self.start_units()
        self.machine.put_unit("last.service", service())
        daemon = self.machine.daemon_pid()
        # One command, so that fleetd has no time to catch up after it has answered.
        self.machine.exec("sh", "-ec", f"""fleetd store backup /root/older.db
            fleetctl start /root/units/last.service
            kill -STOP {daemon}
            rm {STORE}*
            mv /root/older.db {STORE}""").ok()
        pid = self.machine.main_pid("last.service")
        self.machine.exec("kill", "-KILL", daemon).ok()
        self.said("cannot be used: the store has lost its records")
        self.assertEqual(self.machine.fleetctl("doctor").rc, 1)
        self.assertEqual(self.machine.main_pid("last.service"), pid)
        self.machine.exec("systemctl", "stop", "fleet.socket", "fleet.service", timeout_s=60).ok()
        self.assertIn("lacks changes", self.machine.exec("fleetd", "store", "copy", "--from=builtin", "--to=/root/moved.db").err)

    def test_no_change_is_acknowledged_once_the_file_is_overwritten_or_removed(self):
        for harm in f"echo nonsense | tee {STORE} {STORE}-wal", f"rm {STORE}*":
            with self.subTest(harm):
                self.fresh()
                self.run_fleet()
                self.up()
                self.start_units()
                pids = self.pids()
                self.machine.exec("sh", "-ec", f"rm -f /root/copy.db; fleetd store backup /root/copy.db; {harm}").ok()
                self.assertEqual(self.machine.fleetctl("doctor").rc, 1)
                self.assertEqual(self.machine.api("DELETE", "/fleet/v1/units/unit0.service").status, 503)
                self.assertEqual(self.pids(), pids)
                if harm.startswith("rm"):
                    self.assertIn(f"{len(UNITS)} units", self.machine.fleetctl("backup", "/root/last.backup").ok())

                self.machine.exec("fleetd", "store", "restore", "/root/copy.db").ok()
                self.rerun_fleet()
                self.up()
                self.cluster.wait_active(*UNITS)
                self.assertEqual(self.pids(), pids)

    def test_nothing_is_confirmed_while_no_state_can_be_stored(self):
        self.run_fleet()
        self.up()
        self.machine.put_unit("web@.service", service(fleet_lines=["Instances=1"]))
        self.machine.exec("sh", "-ec", "mkdir /root/site; mv /root/units/web@.service /root/site; echo site >/root/site/fleet.set").ok()
        commands = ["apply", "/root/site"], ["scale", "web@=1"], ["rollback", "--set=site", "--release=1"]
        for words in commands:
            self.machine.fleetctl(*words, "--healthy-for=0").ok()
        self.machine.exec("sh", "-ec", f"rm {STORE}; systemctl kill -s KILL web@1").ok()
        for words in commands:
            with self.subTest(words[0]):
                result = self.machine.fleetctl(*words)
                self.assertEqual(result.rc, 1, result.out)
                self.assertIn("the store accepts no more writes", result.err)

    def test_a_folder_that_was_put_back_under_fleetd_is_no_sound_store(self):
        self.run_fleet()
        self.up()
        daemon = self.machine.daemon_pid()
        self.machine.exec("sh", "-ec", f"kill -STOP {daemon}; tar -C /var/lib -cf /root/folder.tar fleet; kill -CONT {daemon}").ok()
        self.start_units()
        pids = self.pids()
        self.machine.put_unit("last.service", service())
        # One command, so that fleetd is paused before it syncs its witness, which it does a second after a change.
        self.machine.exec("sh", "-ec", f"fleetctl submit /root/units/last.service; kill -STOP {daemon}").ok()
        self.addCleanup(self.machine.exec, "kill", "-CONT", daemon)
        self.machine.exec("sh", "-ec", "tar -C /var/lib -xf /root/folder.tar; echo good >/root/nightly").ok()
        check, backup = self.machine.exec("fleetd", "store", "check"), self.machine.exec("fleetd", "store", "backup", "--force", "/root/nightly")
        self.assertEqual((check.rc, backup.rc), (3, 1), f"{check}\n{backup}")
        self.assertIn("lacks changes", check.out)
        self.assertEqual(self.machine.exec("sh", "-c", "cat /root/nightly*").ok(), "good\n")
        self.assertEqual(self.pids(), pids)

        # The admin may still decide to give the changes up.
        self.machine.exec("fleetd", "store", "restore", "--empty").ok()
        let_pass(1)  # that sync is due, and must not make the former file count again
        self.machine.exec("kill", "-CONT", daemon).ok()
        self.up()
        self.machine.exec("fleetd", "store", "check").ok()
        self.rerun_fleet()
        wait_for(lambda: self.is_up() and not self.machine.unit_files(), 20, "fleetd uses the empty store")

    def test_an_idle_store_saves_a_log_that_was_removed(self):
        self.machine.exec("sh", "-c", "mkdir -p /etc/fleet; echo agent_ttl=4s >/etc/fleet/fleet.conf").ok()
        self.run_fleet()
        self.up()
        self.start_units()
        pids, daemon = self.pids(), self.machine.daemon_pid()
        self.machine.exec("sh", "-ec", f"kill -STOP {daemon}; rm {STORE}-wal {STORE}-shm; echo good >/root/nightly").ok()
        check, backup = self.machine.exec("fleetd", "store", "check"), self.machine.exec("fleetd", "store", "backup", "--force", "/root/nightly")
        self.machine.exec("kill", "-CONT", daemon).ok()
        self.assertEqual((check.rc, backup.rc), (3, 1))
        self.assertIn("lacks changes", backup.err)
        self.assertEqual(self.machine.exec("sh", "-c", "cat /root/nightly*").ok(), "good\n")

        wait_for(lambda: self.machine.exec("fleetd", "store", "check").rc == 0, 20, "the file is whole again")
        self.machine.exec("kill", "-KILL", daemon).ok()
        self.up()
        self.cluster.wait_active(*UNITS)
        self.assertEqual(self.pids(), pids)

    def test_a_store_that_is_open_on_the_loopback_is_a_problem(self):
        self.machine.exec("sh", "-c", "mkdir -p /etc/fleet; echo store_listen=127.0.0.1:2379 >/etc/fleet/fleet.conf").ok()
        self.run_fleet()
        self.up()
        told = self.machine.fleetctl("doctor")
        self.assertEqual(told.rc, 1, told)
        self.assertIn("! 127.0.0.1:2379: the store is open to everyone", told.out)

    def test_an_etcd_is_used_only_if_it_was_chosen(self):
        self.machine.exec("systemd-run", "--unit=listener", "python3", "-c", LISTENER).ok()
        self.addCleanup(self.machine.exec, "systemctl", "stop", "listener.service")
        wait_for(lambda: "on" in self.machine.journal("listener.service").split(), 10, "something listens where etcd would")
        for command in ["fleetd"], ["fleetd", "init"]:
            refused = self.machine.exec(*command)
            self.assertEqual(refused.rc, 1, refused)
            self.assertRegex(refused.err, "etcd_servers=http://127.0.0.1:2379 .* store=builtin")
        self.assertEqual(self.machine.exec("sh", "-c", f"ls {STORE} /var/lib/fleet/*.key /var/lib/fleet/authority").out, "")

        self.machine.exec("sh", "-c", "mkdir -p /var/lib/fleet; echo http://127.0.0.1:2379 >/var/lib/fleet/store").ok()
        self.run_fleet()
        self.said("Store: etcd, http://127.0.0.1:2379 (as before)")
        self.assertNotIn("libsqlite3", self.maps())

    def test_records_are_not_left_for_an_etcd_that_appears(self):
        self.run_fleet()
        self.up()
        self.start_units()
        self.machine.exec("systemd-run", "--unit=listener", "python3", "-c", LISTENER).ok()
        self.addCleanup(self.machine.exec, "systemctl", "stop", "listener.service")
        wait_for(lambda: "on" in self.machine.journal("listener.service").split(), 10, "something listens where etcd would")
        self.rerun_fleet()
        self.said(f"Store: built-in, {STORE} (as before)")
        self.up()
        self.cluster.wait_active(*UNITS)
