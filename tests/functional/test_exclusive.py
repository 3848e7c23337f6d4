# SPDX-License-Identifier: Apache-2.0
"""Exclusive units, during every fault that could start a second copy.

Each unit keeps writing the time to a file on its machine, and the machines of a lab share the kernel's clock. So the tests can compare when
the unit was last alive on one machine with when it started on the other. All processes are watched from outside, too.
"""

import tiers
from harness import TTL_S, ClusterTest, let_pass, service, wait_for
from watch import Watch

NAME = "only.service"
CLOCK = "read now idle </proc/uptime; echo $$now"
STOP_S = 1  # the longest stop: four times TimeoutStopSec=


def exclusive():
    """Return a unit that only SIGKILL ends, so that stopping it always takes until the time-out."""
    script = f"trap : TERM; {CLOCK} >>/root/began; while :; do {CLOCK} >/root/now && mv /root/now /root/alive; sleep 0.02; done"
    return service(f'/bin/sh -c "{script}"', service_lines=["TimeoutStopSec=250ms"], fleet_lines=["Exclusive=true"])


@tiers.twice
class Exclusive(ClusterTest):
    n_machines = 2
    store_apart = True
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.cluster.start({NAME: exclusive()}).ok()
        self.first = self.cluster.placed_on(NAME)
        [self.other] = [machine for machine in self.machines if machine is not self.first]
        self.watch = Watch(self.cluster, [NAME])
        self.watch.__enter__()
        self.addCleanup(self.watch.__exit__)

    def times(self, machine, name):
        return [float(line) for line in (machine.root / "root" / name).read_text().split()]

    def assert_never_twice(self):
        self.assertEqual(self.watch.doubles(NAME), [])

    def began_after(self):
        return self.times(self.other, "began")[-1] > self.times(self.first, "alive")[0]

    def wait_moved(self):
        """Wait until it runs on the other machine, and check that it started after its last sign of life on the first."""
        limit_s = 3 * self.cluster.ttl_s + STOP_S + 5
        wait_for(lambda: self.other.is_active(NAME) and self.began_after(), limit_s, f"{NAME} runs on {self.other}, and began there after its end on {self.first}")
        self.assertFalse(self.first.is_active(NAME))
        self.assertTrue(self.began_after())

    def wait_one_again(self):
        """Wait until all machines are back, and check that the same copy still runs."""
        pid = self.other.main_pid(NAME)
        self.cluster.wait_for_machines(self.machines, 30)
        wait_for(lambda: self.first.unit_files() == [], 10, f"{NAME} is gone from {self.first}")
        self.assertEqual(self.other.main_pid(NAME), pid)
        self.assertEqual(self.cluster.record(f"hold/{NAME}"), {"machine": self.other.id, "name": self.other.name, "stop": STOP_S})
        self.assert_never_twice()

    @tiers.trixie
    def test_a_machine_that_is_cut_off_stops_it_before_it_starts_elsewhere(self):
        self.first.cut()
        wait_for(lambda: not self.first.is_active(NAME), self.cluster.ttl_s + 1, f"{NAME} stops on {self.first}")
        self.wait_moved()
        self.first.heal()
        self.wait_one_again()

    @tiers.trixie
    def test_restarts_and_crashes_of_fleetd_touch_nothing(self):
        pid = self.first.main_pid(NAME)
        self.first.exec("systemctl", "restart", "fleet.service").ok()
        let_pass(1)
        self.first.exec("systemctl", "kill", "--signal=KILL", "fleet.service").ok()
        self.cluster.wait_for_machines(self.machines, 10)
        let_pass(self.cluster.ttl_s)
        self.assertEqual(self.first.main_pid(NAME), pid)
        self.assert_never_twice()

    def test_a_fleetd_that_is_stopped_or_cannot_start_leaves_it_to_the_guard(self):
        for break_it, mend_it in [
            ("kill -STOP $(systemctl show -P MainPID fleet.service)", "kill -CONT $(systemctl show -P MainPID fleet.service)"),
            (
                "chmod -x /usr/sbin/fleetd && systemctl kill --signal=KILL fleet.service",
                "chmod +x /usr/sbin/fleetd && systemctl restart fleet.service",
            ),
        ]:
            with self.subTest(break_it):
                self.first.exec("sh", "-c", break_it).ok()
                self.wait_moved()
                self.first.exec("sh", "-c", mend_it).ok()
                self.wait_one_again()
                self.first, self.other = self.other, self.first

    @tiers.trixie
    def test_a_unit_that_has_lost_its_files_is_stopped_in_time(self):
        """systemd then knows neither its binding to the guard nor its stop timeout."""
        pause = "kill -%s $(systemctl show -P MainPID fleet.service)"
        remove = f"rm /run/fleet/units/{NAME}"
        for is_cut, damage in (True, remove), (False, remove), (True, f"systemctl disable --runtime {NAME}"):
            with self.subTest(damage, is_cut=is_cut):
                pid = self.first.main_pid(NAME)
                self.first.exec("sh", "-ec", f"{pause % 'STOP'}; {damage}; systemctl daemon-reload").ok()
                self.assertNotIn("fleet-guard", self.first.exec("systemctl", "show", "-P", "BindsTo", NAME).ok())
                self.assertEqual(self.first.main_pid(NAME), pid)
                if is_cut:
                    self.first.cut()
                    self.first.exec("sh", "-c", pause % "CONT").ok()
                else:
                    self.first.exec("systemctl", "daemon-reexec").ok()
                self.wait_moved()
                self.first.heal()
                self.first.exec("sh", "-c", pause % "CONT").ok()
                self.wait_one_again()
                wait_for(lambda: not self.first.is_active("fleet-guard-unbound.service"), 10)
                self.first, self.other = self.other, self.first

    @tiers.trixie
    def test_a_revert_neither_stops_it_nor_frees_it_of_the_guard(self):
        pid = self.first.main_pid(NAME)
        self.first.exec("sh", "-ec", f"systemctl revert {NAME}; systemctl restart fleet; systemctl daemon-reload").ok()
        let_pass(1)
        self.assertEqual(self.first.main_pid(NAME), pid)
        self.first.exec("systemctl", "kill", "--signal=STOP", "fleet.service").ok()
        self.wait_moved()
        self.assertNotEqual(self.first.exec("systemctl", "start", NAME).rc, 0)
        self.first.exec("systemctl", "kill", "--signal=CONT", "fleet.service").ok()
        self.wait_one_again()
        wait_for(lambda: self.first.exec("find", "/run/systemd/system", "/run/systemd/system.attached", "-name", f"{NAME}*").ok() == "", 10)

    def test_a_stop_that_takes_longer_than_the_file_says_is_cut_short(self):
        folder = f"/etc/systemd/system/{NAME}.d"
        longer = f"mkdir {folder}; printf '[Service]\\nTimeoutStopSec=1h\\nKillMode=process\\n' >{folder}/override.conf"
        self.addCleanup(self.first.exec, "rm", "-r", folder)
        self.first.exec("sh", "-ec", f"systemctl revert {NAME}; {longer}; systemctl daemon-reload").ok()
        self.assertEqual(self.first.show(NAME, "TimeoutStopUSec", "KillMode"), ["1h", "control-group"])
        self.first.exec("systemctl", "kill", "fleet-guard.service").ok()
        let_pass(2)  # the time is not over, and the stop goes on
        self.assertNotEqual(self.first.exec("systemctl", "stop", "fleet-guard-unbound.service").rc, 0)
        self.first.cut()
        self.wait_moved()
        self.first.heal()
        self.wait_one_again()

    def test_a_fleetd_that_starts_without_the_file_stops_the_unit_before_it_frees_the_lock(self):
        self.addCleanup(self.cluster.fleetctl, "undrain", self.first.name)
        self.first.exec("sh", "-ec", f"kill -STOP $(systemctl show -P MainPID fleet.service); rm /run/fleet/units/{NAME}").ok()
        self.other.exec("systemd-run", "fleetctl", "drain", self.first.name).ok()
        wait_for(lambda: self.cluster.record(f"placement/{NAME}").get("machine") != self.first.id, 10)
        self.first.exec("systemctl", "kill", "--signal=KILL", "fleet.service").ok()
        self.wait_moved()
        self.wait_one_again()
        wait_for(lambda: self.first.exec("find", "/run/systemd/system", "-name", f"{NAME}*").ok() == "", 10)

    def test_a_restarted_fleetd_does_not_trust_a_damaged_unit(self):
        edit = f"sed -i /^Exclusive=/d /run/fleet/units/{NAME}"
        for damage in edit, f"systemctl disable --runtime {NAME}", f"systemctl revert {NAME}; {edit}":
            with self.subTest(damage):
                self.first.cut()
                self.first.exec("sh", "-ec", f"{damage}; systemctl daemon-reload; systemctl restart --no-block fleet").ok()
                self.wait_moved()
                self.first.heal()
                self.wait_one_again()
                self.first, self.other = self.other, self.first

    def test_without_etcd_it_stops_everywhere_and_comes_back(self):
        self.cluster.members[0].stop()
        wait_for(lambda: not any(machine.is_active(NAME) for machine in self.machines), self.cluster.ttl_s + 2, f"{NAME} stops")
        wait_for(lambda: self.first.exec("systemctl", "start", "fleet-guard.service").rc != 0, 5, "nothing Exclusive starts any more, whoever asks")
        self.cluster.members[0].start()
        wait_for(lambda: any(machine.is_active(NAME) for machine in self.machines), 15, f"{NAME} is back")
        self.assert_never_twice()

    def test_it_is_nowhere_twice_while_it_is_asked_for_again_and_again(self):
        for _ in range(3):
            self.cluster.fleetctl("restart", NAME).ok()
            self.cluster.fleetctl("stop", NAME).ok()
            self.cluster.fleetctl("unload", "--no-block", NAME).ok()
            self.cluster.fleetctl("start", NAME).ok()
            self.cluster.fleetctl("destroy", NAME).ok()
            self.cluster.start({NAME: exclusive()}).ok()
        self.assert_never_twice()
        self.cluster.fleetctl("destroy", NAME).ok()
        wait_for(lambda: not [key for key in self.cluster.records() if key.startswith(("hold/", "held/"))], 10, "no hold is left")
        wait_for(lambda: not any(machine.is_active("fleet-guard.service") for machine in self.machines), 5, "no guard is left")

    def test_a_timers_run_that_stops_with_it_starts_over(self):
        beside = [f"MachineOf={NAME}"]
        dump = service("/bin/sleep infinity", service_lines=["Type=oneshot"], fleet_lines=beside)
        self.cluster.put_unit("dump.service", f"[Unit]\nRequires={NAME}\nAfter={NAME}\n{dump}")
        self.cluster.fleetctl("load", "dump.service").ok()
        self.cluster.fleetctl("drain", self.other.name).ok()
        self.addCleanup(self.cluster.fleetctl, "undrain", self.other.name)
        due = self.first.exec("date", "-d", "+8 sec", "+%T").ok()
        self.cluster.start({"dump.timer": f"[Timer]\nPersistent=true\nAccuracySec=1ms\nOnCalendar={due}[X-Fleet]\n{beside[0]}\n"}).ok()
        wait_for(lambda: self.first.main_pid("dump"), what="the run begins")
        for restarts_daemon in False, True:
            self.cluster.members[0].stop()
            if restarts_daemon:
                self.first.end_daemon()
            wait_for(lambda: not self.first.main_pid("dump") and not self.first.main_pid(NAME), what="both stop")
            self.cluster.members[0].start()
            self.first.begin_daemon()
            wait_for(lambda: self.first.main_pid("dump"), what=f"the run starts over ({restarts_daemon=})")

    def test_a_service_that_needs_it_through_a_unit_of_the_machine_returns(self):
        path = self.first.root / "run/systemd/system/between.service"
        path.write_text(f"[Unit]\nRequires={NAME}\nAfter={NAME}\n{service()}")
        self.addCleanup(path.unlink)
        self.cluster.fleetctl("drain", self.other.name).ok()
        self.addCleanup(self.cluster.fleetctl, "undrain", self.other.name)
        self.cluster.start({"user.service": f"[Unit]\nRequires=between.service\nAfter=between.service\n{service()}"}).ok()
        for restarts_daemon in False, True:
            self.cluster.members[0].stop()
            if restarts_daemon:
                self.first.end_daemon()
            wait_for(lambda: not self.first.main_pid("user") and not self.first.main_pid(NAME), what="both stop")
            self.cluster.members[0].start()
            self.first.begin_daemon()
            wait_for(lambda: self.first.main_pid("user"), what=f"it runs again ({restarts_daemon=})")

    def test_a_failover_does_not_undo_a_stop(self):
        user = f"[Unit]\nRequires={NAME}\nAfter={NAME}\n" + service(fleet_lines=[f"MachineOf={NAME}"])
        self.cluster.start({"user.service": user}).ok()
        # A new leader delays the failover, so that it comes after the lock has gone.
        if self.cluster.leader() is not self.first:
            self.cluster.fleetctl("drain", "--wait", self.first.name).ok()
            self.cluster.fleetctl("undrain", self.first.name).ok()
            self.first, self.other = self.other, self.first
        self.first.cut()
        stopped = self.other.fleetctl("stop", NAME)
        stopped.ok()
        self.assertEqual([machine.active_services([NAME, "user.service"]) for machine in self.machines], [{}, {}], stopped)
        self.assertIn(f"user.service stays launched, and starts {NAME} again", stopped.err)
        self.assertNotIn("stays launched", self.other.fleetctl("stop", NAME, "user.service").err)
        self.assert_never_twice()

    def test_what_cannot_be_exclusive_is_refused(self):
        for lines, fleet_lines, why in [
            ([], ["Exclusive=true", "Global=true"], "Global cannot be used with Exclusive"),
            (["TimeoutStopSec=infinity"], ["Exclusive=true"], "Exclusive needs a time within which the unit stops, and TimeoutStopSec= sets none"),
            (["KillMode=process"], ["Exclusive=true"], "Exclusive cannot be used with this KillMode="),
        ]:
            with self.subTest(why):
                refused = self.cluster.start({"bad.service": service(service_lines=lines, fleet_lines=fleet_lines)})
                self.assertNotEqual(refused.rc, 0)
                self.assertIn(why, refused.err)
                self.assertIn(why, self.cluster.fleetctl("verify", "bad.service").err)
