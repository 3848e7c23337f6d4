# SPDX-License-Identifier: Apache-2.0
"""No healthy unit stops by accident, whatever happens to daemons, etcd, cables and clocks.

The tests watch all processes from outside (watch.py): no unit has stopped if every look found the same processes as the first.
"""

import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tiers
from doctor import beside_open_store
from harness import BUSY, TOP, TTL_S, ClusterTest, let_pass, needs_etcd, service, wait_for
from watch import Watch

RESTART_S = 0.2  # RestartSec of fleet.service


@tiers.twice
class PromiseTest(ClusterTest):
    n_etcd = 3
    store_apart = True

    def start_units(self, n=9):
        """Start this many units, and watch them until the end of the test."""
        self.units = {f"u{i}.service": service() for i in range(n)}
        self.cluster.start(self.units).ok()
        watch = Watch(self.cluster, self.units)
        watch.__enter__()
        self.addCleanup(watch.__exit__)
        return watch

    def assert_nothing_stopped(self, watch):
        self.assertEqual(watch.changed(), {})
        self.assertEqual([unit for unit, copies in watch.all_copies().items() if len(copies) != 1], [])

    def units_of(self, watch, machine):
        its = [unit for unit, copies in watch.all_copies().items() if machine.name in copies]
        self.assertTrue(its, f"{machine} runs something")
        return its

    def wait_alone(self, watch, units, timeout_s=15):
        """Wait until one copy of each is left."""
        wait_for(lambda: all(len(watch.copies(unit)) == 1 for unit in units), timeout_s, "one copy of each is left")

    def assert_never_twice(self, watch, units):
        self.assertEqual({unit: found for unit in units if (found := watch.doubles(unit))}, {})

    def wait_whole(self):
        """Wait until all machines are in the cluster, and units can be started."""
        self.cluster.wait_for_machines(self.machines, 30)
        # Members that have just reconnected may elect a leader again, and refuse requests until then.
        wait_for(lambda: self.cluster.start({"whole.service": service()}).ok() is not None, 20, "units can be started")


class Daemons(PromiseTest):
    ttl_s = TTL_S

    def wait_back(self, machine, since, limit_s):
        """Wait until the machine's API reports it in the cluster with all others."""
        everyone = {m.id for m in self.machines}
        wait_for(lambda: machine.api("GET", "/fleet/v1/machines").status == 200 and self.cluster.machine_ids(machine) == everyone, 10, f"{machine} is back")
        took_s = time.monotonic() - since
        # A sanitized daemon checks for leaks before it ends.
        self.assertLess(took_s, BUSY * limit_s * (5 if machine.daemon_is_sanitized() else 1), f"until {machine} was back")

    def everywhere(self, *command):
        """Run it on all machines at the same time."""
        threads = [threading.Thread(target=machine.exec, args=command) for machine in self.machines]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def leases(self):
        return sorted(self.cluster.lab.call("etcdctl", "lease", "list").ok().splitlines())

    def assert_still_the_same(self, watch, leases):
        self.cluster.wait_active(*self.units)
        let_pass(TTL_S)
        self.assertEqual(self.leases(), leases, "for the others no machine was gone")
        self.assert_nothing_stopped(watch)

    def test_restart_keeps_every_process_and_the_identity(self):
        watch, leases = self.start_units(), self.leases()
        for machine in self.machines:
            self.cluster.lab.call("install", self.install_root, machine.name).ok()  # replaces the files, as an upgrade does
            old, began = machine.daemon_pid(), time.monotonic()
            machine.exec("systemctl", "restart", "fleet.service").ok()
            self.wait_back(machine, began, 1)
            self.assertNotEqual(machine.daemon_pid(), old)
        for _ in range(2):
            began = time.monotonic()
            self.everywhere("systemctl", "restart", "fleet.service")
            for machine in self.machines:
                self.wait_back(machine, began, 2)
        self.assert_still_the_same(watch, leases)

    def test_kill_9_keeps_every_process(self):
        kill = ("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "fleet.service")
        watch, leases = self.start_units(), self.leases()
        for machine in self.machines:
            old, began = machine.daemon_pid(), time.monotonic()
            machine.exec(*kill).ok()
            wait_for(lambda machine=machine, old=old: machine.daemon_pid() not in (0, old), 10, "systemd restarts fleetd")
            self.wait_back(machine, began, 1 + RESTART_S)
        for _ in range(2):
            old, began = [machine.daemon_pid() for machine in self.machines], time.monotonic()
            self.everywhere(*kill)
            for machine, pid in zip(self.machines, old):
                wait_for(lambda machine=machine, pid=pid: machine.daemon_pid() not in (0, pid), 10, "systemd restarts fleetd")
                self.wait_back(machine, began, 2 + RESTART_S)
        self.assert_still_the_same(watch, leases)

    def test_a_clock_that_jumps_by_an_hour_either_way(self):
        watch = self.start_units()
        library = Path(tempfile.mkdtemp()) / "clock-shift.so"
        subprocess.run(["gcc", "-O2", "-shared", "-fPIC", "-o", library, TOP / "tests/lab/clock-shift.c"], check=True)
        lines = "[Service]\nEnvironment=LD_PRELOAD=/usr/local/lib/clock-shift.so CLOCK_SHIFT_FILE=/run/clock-shift\n"
        machine = wait_for(self.cluster.leader)
        (machine.root / "usr/local/lib/clock-shift.so").write_bytes(library.read_bytes())
        machine.exec("sh", "-c", "mkdir -p /run/systemd/system/fleet.service.d && cat >/run/systemd/system/fleet.service.d/clock.conf", stdin=lines).ok()
        machine.exec("sh", "-c", "systemctl daemon-reload && systemctl restart fleet.service").ok()
        self.cluster.wait_for_machines(self.machines)
        self.assertIn("clock-shift.so", (machine.root / f"proc/{machine.daemon_pid()}/maps").read_text())
        revision = self.cluster.wait_still()
        for jump_s in (3600, -3600):
            (machine.root / "run/clock-shift").write_text(str(jump_s))
            let_pass(1.5 * TTL_S)
            self.assertEqual(self.cluster.revision(), revision, f"after {jump_s} s nobody has anything to write")
        self.cluster.start({"later.service": service()}).ok()
        self.assert_nothing_stopped(watch)


class Store(PromiseTest):
    ttl_s = TTL_S

    def delay_all(self, milliseconds):
        """Delay the packets of all machines at the same time: if one came long before the others, these would rightly take over its units."""
        with ThreadPoolExecutor(len(self.machines)) as pool:
            list(pool.map(lambda machine: machine.delay(milliseconds), self.machines))

    def test_answers_that_take_half_a_second(self):
        watch = self.start_units()
        self.delay_all(250)
        let_pass(TTL_S)
        # The sudden change may cost a daemon its connection, and a new one takes seconds.
        wait_for(lambda: self.cluster.start({"meanwhile.service": service()}).rc == 0, 10, "a unit is started")
        self.delay_all(0)
        self.wait_whole()
        self.assert_nothing_stopped(watch)

    def test_answers_that_take_five_seconds(self):
        # Longer than any deadline, so to the machines etcd seems to be down.
        watch = self.start_units()
        self.delay_all(2500)
        let_pass(4 * TTL_S)
        self.delay_all(0)
        self.wait_whole()
        let_pass(2 * TTL_S)
        self.assert_nothing_stopped(watch)

    @needs_etcd("its members do not hear each other")
    def test_two_of_three_members_do_not_hear_each_other(self):
        # The members depose each other in turn, but usually there is a leader.
        watch = self.start_units()
        one, two, _ = self.cluster.members
        one.part(two)
        let_pass(2 * TTL_S)
        one.join(two)
        self.wait_whole()
        self.assert_nothing_stopped(watch)

    @needs_etcd("its members do not hear each other")
    def test_no_member_hears_another(self):
        watch = self.start_units()
        one, two, three = self.cluster.members
        one.part(two, three)
        two.part(three)
        wait_for(lambda: self.cluster.api("GET", "/fleet/v1/units").status == 503, 10, "the API says so")
        let_pass(2 * TTL_S)
        one.join(two, three)
        two.join(three)
        self.wait_whole()
        let_pass(TTL_S)
        self.assert_nothing_stopped(watch)

    @needs_etcd("each machine loses sight of another member")
    def test_each_machine_and_member_has_lost_sight_of_another_one(self):
        watch = self.start_units()
        for machine, member in zip(self.machines, self.cluster.members):
            machine.part(member, *(m for m in self.machines if m is not machine))
        self.wait_whole()
        let_pass(2 * TTL_S)
        self.cluster.start({"meanwhile.service": service()}).ok()
        for machine, member in zip(self.machines, self.cluster.members):
            machine.join(member, *(m for m in self.machines if m is not machine))
        self.assert_nothing_stopped(watch)

    @needs_etcd("its members are replaced")
    def test_every_member_is_replaced(self):
        watch = self.start_units()
        for member in self.cluster.members:
            member.replace()
            self.wait_whole()
        self.assert_nothing_stopped(watch)


class Machines(PromiseTest):
    n_machines = 4
    ttl_s = TTL_S

    def not_leading(self):
        leader = wait_for(self.cluster.leader)
        return next(m for m in self.machines if m is not leader)

    def test_the_leaders_machine_is_lost_during_a_batch_of_200_starts(self):
        names = [f"b{i}.service" for i in range(200)]
        leader = wait_for(self.cluster.leader)
        witness = next(m for m in self.machines if m is not leader)
        gone = leader.id
        witness.exec("sh", "-c", "mkdir -p /root/units && cd /root/units && for n; do printf '[Service]\\nExecStart=/bin/sleep infinity\\n' >$n; done", "sh", *names).ok()
        with Watch(self.cluster, names) as watch:
            results = []
            client = threading.Thread(target=lambda: results.append(witness.fleetctl("start", *names, timeout_s=120)))
            client.start()
            wait_for(lambda: sum(bool(c) for c in watch.all_copies().values()) > 40, 20, "some of the 200 run")
            leader.power_off()
            client.join()
            self.assertEqual(results[0].rc, 0, str(results[0]))
            wait_for(lambda: all(len(c) == 1 for c in watch.all_copies().values()), 20, "each runs")
            self.assert_never_twice(watch, names)

        def reported():
            return {s["name"] for s in self.cluster.states(witness) if s["systemdActiveState"] == "active" and s["machineID"] != gone}

        wait_for(lambda: reported() == set(names), what="each is reported where it runs now")

    def test_a_machine_that_was_cut_off_keeps_its_units_until_it_is_back_and_then_one_copy_remains(self):
        watch = self.start_units()
        victim = self.not_leading()
        its = self.units_of(watch, victim)
        others = set(self.units) - set(its)
        began = time.monotonic()
        victim.cut()
        wait_for(lambda: all(len(watch.copies(unit)) == 2 for unit in its), 3 * TTL_S, "its units run elsewhere, too")
        let_pass(TTL_S)
        before = {unit: watch.copies(unit) for unit in its}
        victim.heal()
        self.wait_whole()
        self.wait_alone(watch, its)
        let_pass(TTL_S)
        for unit in its:
            self.assertEqual(watch.gaps(unit, began), [], unit)
            [(machine, processes)] = watch.copies(unit).items()
            self.assertEqual(before[unit].get(machine), processes, f"{unit}: what is left ran all along")
        self.assertFalse(others & watch.changed().keys(), "units elsewhere did not move")

    def test_a_machine_that_returns_keeps_its_copy_while_the_successor_keeps_crashing(self):
        victim = self.not_leading()
        others = [machine for machine in self.machines if machine != victim]
        (victim.root / "run/works").touch()
        self.cluster.fleetctl("drain", *(machine.name for machine in others)).ok()
        self.cluster.start({"loop.service": service("sh -c 'test -e /run/works && exec sleep infinity; echo >>/run/crashes; sleep 1; exit 1'",
                                                    service_lines=["Restart=always", "RestartSec=2"])})
        self.cluster.fleetctl("undrain", "m*").ok()
        victim.cut()
        [crashes] = wait_for(lambda: [path for machine in others for path in machine.root.glob("run/crashes")], 3 * TTL_S)
        victim.heal()
        self.wait_whole()
        before = crashes.stat().st_size
        wait_for(lambda: crashes.stat().st_size >= before + 3, 60)
        self.assertTrue(victim.is_active("loop.service"))
        (crashes.parent / "works").touch()
        wait_for(lambda: not victim.is_active("loop.service"), 60)

    def test_a_machine_boots_with_a_schedule_that_is_out_of_date(self):
        watch = self.start_units()
        victim = self.not_leading()
        its = self.units_of(watch, victim)
        victim.power_off()
        wait_for(lambda: all(watch.copies(unit) for unit in its), 3 * TTL_S, "its units run elsewhere")
        victim.power_on()
        self.wait_whole()
        let_pass(TTL_S)
        self.assert_never_twice(watch, its)
        self.wait_alone(watch, self.units)

    def test_a_machine_boots_before_it_is_missed(self):
        watch = self.start_units()
        victim = self.not_leading()
        its = self.units_of(watch, victim)
        victim.power_off()
        victim.power_on()
        wait_for(lambda: all(watch.copies(unit) for unit in its), 3 * TTL_S, "its units run again")
        self.wait_whole()
        let_pass(TTL_S)
        self.assert_never_twice(watch, its)
        self.wait_alone(watch, self.units)

    def test_a_machine_that_was_frozen_goes_on(self):
        watch = self.start_units()
        victim = self.not_leading()
        its = self.units_of(watch, victim)
        victim.pause()
        wait_for(lambda: all(len(watch.copies(unit)) == 2 for unit in its), 3 * TTL_S, "its units run elsewhere, too")
        victim.resume()
        self.wait_whole()
        self.wait_alone(watch, its)
        self.assertEqual({unit: found for unit in its if (found := watch.gaps(unit))}, {})


@needs_etcd("its snapshots")
class OldStore(PromiseTest):
    ttl_s = TTL_S

    def n_says(self, machine):
        return machine.journal().count("etcd was emptied or restored")

    def etcd_forgets(self, watch, *snapshot):
        """etcd has lost records that it once reported: every machine stays out of the cluster, says why, and keeps its units running."""
        before = {machine: self.n_says(machine) for machine in self.machines}
        self.cluster.lab.call("etcd-restore", *snapshot).ok()
        for machine in self.machines:
            wait_for(lambda machine=machine: self.n_says(machine) == before[machine] + 1, 20, f"{machine} says so")
            self.assertRegex(machine.fleetctl("list-machines").err, "503: .*etcd was emptied or restored; .*systemctl restart fleet")
        home = self.machines[0]
        self.assertRegex(home.fleetctl("doctor").out, r"within reach\n.*etcd was emptied or restored.*\n.*systemctl restart fleet")
        self.assertRegex(home.exec("systemctl", "show", "-p", "StatusText", "fleet.service").ok(), "emptied or restored.*restart fleet")
        let_pass(TTL_S)
        self.assert_nothing_stopped(watch)

    def restart_all(self):
        for machine in self.machines:
            machine.exec("systemctl", "restart", "fleet.service").ok()
        self.wait_whole()

    def test_later_content_runs_on_and_is_replaced_in_turns(self):
        def put(version):
            def unit(command, *fleet_lines, kind="simple"):
                return service(f"/bin/sh -c 'echo %n {version} $$(date +%%s.%%N) >>/run/starts; {command}'",
                               service_lines=[f"Type={kind}"], fleet_lines=fleet_lines)

            for name, text in {"web@.service": unit("exec sleep infinity", "Instances=2"),
                               "glob.service": unit("exec sleep infinity", "Global=true"),
                               "echo.service": unit("exec sleep infinity", "Global=true"),
                               "echo.socket": "[Socket]\nListenStream=/run/echo.sock\n[X-Fleet]\nGlobal=true\n"}.items():
                home.exec("sh", "-c", f"mkdir -p /root/app && cat >/root/app/{name}", stdin=text).ok()

        def take_starts():
            """Return the starts since the last call: unit, version, time."""
            return [line.split() for m in self.machines for line in m.exec("sh", "-c", "touch /run/starts; cat /run/starts; rm /run/starts").ok().splitlines()]

        def assert_in_turns(starts, counts):
            for prefix, count in counts.items():
                times = sorted(float(at) for name, version, at in starts if name.startswith(prefix) and version == "1")
                self.assertEqual(len(times), count, starts)
                self.assertGreater(min(b - a for a, b in zip(times, times[1:])), 0.9, starts)
            self.assertEqual(len(starts), sum(counts.values()), starts)

        home, n = self.machines[0], len(self.machines)
        put(1)
        home.fleetctl("apply", "/root/app").ok()
        snapshot = f"{self.enterContext(tempfile.TemporaryDirectory())}/etcd.snapshot"
        self.cluster.lab.call("etcd-snapshot", snapshot).ok()
        put(2)
        home.fleetctl("apply", "--healthy-for=0", "/root/app").ok()
        for machine in self.machines:
            machine.exec("systemctl", "start", "echo.service").ok()
            wait_for(lambda machine=machine: "echo.service" in (machine.root / "run/starts").read_text(), what="it has started")
        take_starts()

        self.cluster.lab.call("etcd-restore", snapshot).ok()
        self.cluster.wait_for_etcd()
        self.restart_all()
        put(1)
        wait_for(lambda: home.fleetctl("doctor").out.count("content differs") == 2 + 2 * n, what="doctor names each copy")
        self.assertEqual(beside_open_store(home.fleetctl("doctor")).rc, 1)
        listed = home.fleetctl("list-unit-files", "--fields=unit,why").ok()
        self.assertRegex(listed, rf"glob.service\s+on {n} of {n} machines, its running content differs")
        self.assertRegex(listed, r"web@2.service\s+its running content differs")
        plan = home.fleetctl("plan", "--exit-code", "/root/app")
        self.assertEqual((plan.rc, plan.out.count("restarted in turn")), (3, 3), str(plan))
        self.assertEqual(take_starts(), [])

        home.fleetctl("restart", "--healthy-for=1", "web@1.service", "web@2.service").ok()
        assert_in_turns(take_starts(), {"web@": 2})
        applied = home.fleetctl("apply", "--healthy-for=1", "/root/app")
        self.assertNotIn("content differs", applied.ok() + applied.err, "that holds up no request")
        self.assertIn("6 of 6 units are as", applied.out)
        assert_in_turns(take_starts(), {"glob": n, "echo": n})
        self.assertIn("Nothing to do", home.fleetctl("plan", "/root/app").ok())
        self.assertNotIn("differs", home.fleetctl("doctor").out)

    def test_restored_and_gone_on_with_while_a_machine_was_away(self):
        """When the machine is back, all revisions that it knew have been used again. Its running units are not in the store, but its ended ones are."""
        away, others = self.machines[-1], self.machines[:-1]
        here = [f"MachineID={away.id}"]
        watch = self.start_units()
        self.cluster.start({"gone.service": service(fleet_lines=here)}).ok()
        snapshot = f"{tempfile.mkdtemp()}/etcd.snapshot"
        self.cluster.lab.call("etcd-snapshot", snapshot).ok()
        self.cluster.fleetctl("destroy", "gone.service").ok()
        self.cluster.start({"later.service": service(fleet_lines=here)}).ok()
        process = away.main_pid("later.service")
        its = {unit: away.main_pid(unit) for unit in self.units_of(watch, away)}
        wait_for(lambda: not away.is_active("gone.service"), what="the destroyed unit ends")

        old, n_said = self.cluster.revision(), self.n_says(away)
        away.cut()
        self.cluster.lab.call("etcd-restore", snapshot).ok()
        self.cluster.wait_for_etcd()
        self.assertLess(self.cluster.revision(), old)
        for machine in others:
            machine.exec("systemctl", "restart", "fleet.service").ok()
        wait_for(lambda: others[0].fleetctl("list-machines").rc == 0, 20, "those that are restarted go on with etcd as it is")
        while self.cluster.revision() <= old + 10:
            others[0].api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": f"/{others[0].id}/metadata/n", "value": str(self.cluster.revision())}])

        away.heal()
        wait_for(lambda: self.n_says(away) == n_said + 1, 20, f"{away} says so")
        let_pass(3 * TTL_S)
        self.assertEqual(away.main_pid("later.service"), process)
        self.assertEqual({unit: away.main_pid(unit) for unit in its}, its)
        self.assertFalse(away.is_active("gone.service"))
        self.assertNotEqual(away.fleetctl("list-machines").rc, 0)

        self.restart_all()
        wait_for(lambda: not away.is_active("later.service"), what="what etcd does not know ends with the restart")

    def test_restored_from_a_snapshot_and_wiped(self):
        watch = self.start_units()
        folder = tempfile.mkdtemp()
        self.cluster.lab.call("etcd-snapshot", f"{folder}/etcd.snapshot").ok()
        self.cluster.start({"later.service": service()}).ok()
        later = self.assert_active_once("later.service")
        let_pass(TTL_S / 2)  # by now every machine knows etcd's revision from renewing its lease
        self.etcd_forgets(watch, f"{folder}/etcd.snapshot")
        self.assert_active_once("later.service", later)

        self.restart_all()
        self.assert_nothing_stopped(watch)
        wait_for(lambda: not later.is_active("later.service"), what="what the snapshot does not know ends with the restart")
        wait_for(lambda: "restored" in (self.cluster.record("cluster") or {}), what="commands know of the restore")

        self.etcd_forgets(watch)
        self.restart_all()
