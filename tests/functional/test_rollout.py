# SPDX-License-Identifier: Apache-2.0
"""New versions of units on three machines: a broken one costs one replica, and fleetctl says so."""

import re
import time

from harness import ClusterTest, service, wait_for


class Rollout(ClusterTest):
    REPLICAS = ["web@1.service", "web@2.service", "web@3.service"]

    def start_replicas(self):
        self.cluster.put_unit("web@.service", service())
        self.cluster.fleetctl("start", "web@{1..3}").ok()
        return {unit: (machine := self.assert_active_once(unit), machine.main_pid(unit)) for unit in self.REPLICAS}

    def assert_untouched(self, before, *units):
        for unit in units:
            machine, pid = before[unit]
            self.assertEqual(machine.main_pid(unit), pid, unit)

    def launched(self, out):
        return re.findall(r"^Unit (\S+) launched on ", out, re.M)

    def test_replicas_are_replaced_in_turn(self):
        before = self.start_replicas()
        self.cluster.put_unit("web@.service", service("/bin/sleep 4321"))
        self.assertEqual(self.launched(self.cluster.fleetctl("start", "--replace", "web@{1..3}").ok()), self.REPLICAS)
        started = []
        for unit, (machine, _) in before.items():
            self.assertIn("4321", machine.show(unit, "ExecStart"))
            started.append(int(machine.show(unit, "ActiveEnterTimestampMonotonic")))
        # Each has run for two seconds before the next one follows.
        self.assertTrue(all(b - a >= 2e6 for a, b in zip(started, started[1:])), started)

    def test_a_missing_program_breaks_one_replica(self):
        before = self.start_replicas()
        self.cluster.put_unit("web@.service", service("/no/such/program"))
        for _ in range(2):  # no further replica is lost if the user tries again
            rc, out, err = self.cluster.fleetctl("start", "--replace", "web@{1..3}")
            self.assertEqual((rc, self.launched(out)), (1, []), err)
            self.assertRegex(err, r"Unit web@1\.service failed on .*203/EXEC")
            self.assertIn("Not replaced, because of that: web@2.service, web@3.service\n", err)
            self.assert_untouched(before, "web@2.service", "web@3.service")

        self.cluster.put_unit("web@.service", service("/bin/sleep 4321"))
        self.assertEqual(self.launched(self.cluster.fleetctl("start", "--replace", "web@{1..3}").ok()), self.REPLICAS)

    def test_a_program_that_does_not_run_says_why(self):
        """systemd calls these starts a success: it has forked."""
        for name, text, reason in (
            ("missing", service("/no/such/program"), "its main process exited with status 203/EXEC"),
            ("nobody", service(service_lines=["User=no-such-user"]), "its main process exited with status 217/USER"),
            ("false", service("/bin/false"), "its main process exited with status 1"),
            ("loop", service("/bin/false", service_lines=["Restart=always"]), "its main process exited with status 1"),
            ("killed", service("/bin/sh -c 'kill -9 $$$$'"), "its main process was killed by signal 9/KILL"),
        ):
            with self.subTest(name):
                rc, out, err = self.cluster.start({f"{name}.service": text})
                self.assertEqual((rc, self.launched(out)), (1, []), err)
                self.assertIn(f": it failed right after its start: {reason}; see: fleetctl journal {name}.service\n", err)

    def test_a_start_waits_until_the_program_is_executed(self):
        """Before that, the process opens its standard input, which takes until the pipe has a writer."""
        machine = self.cluster.machines[0]
        machine.exec("mkfifo", "/run/late").ok()
        machine.exec("systemd-run", "sh", "-c", "until grep -qsxF '(late)' /proc/*/comm; do sleep 0.05; done; sleep 0.5; echo >/run/late").ok()
        text = service("/no/such/late", service_lines=["StandardInput=file:/run/late"], fleet_lines=[f"MachineID={machine.id}"])
        rc, out, err = self.cluster.start({"late.service": text})
        self.assertEqual((rc, self.launched(out)), (1, []), err)
        self.assertIn("203/EXEC", err)

    def test_healthy_for_sees_a_unit_fall_and_get_up(self):
        """The unit ends once, half a second after its start, and systemd starts it again at once."""
        fall_once = "/bin/sh -c 'test -e /var/tmp/fallen && exec sleep infinity; sleep 0.5; touch /var/tmp/fallen; exit 3'"
        text = service(fall_once, service_lines=["Restart=always", "RestartSec=10ms"])
        self.cluster.put_unit("weak.service", text)
        rc, out, err = self.cluster.fleetctl("start", "--healthy-for=3", "weak.service")
        self.assertEqual((rc, self.launched(out)), (1, []), err)
        self.assertRegex(err, "it exited with status 3|restarted once", "whichever the reports showed")
        wait_for(lambda: self.cluster.active_on("weak.service"))
        self.cluster.fleetctl("start", "--healthy-for=1", "weak.service").ok()

    def test_what_ends_well_is_healthy(self):
        self.cluster.put_unit("true.service", service("/bin/true"))
        self.cluster.put_unit("once.service", service("/bin/true", service_lines=["Type=oneshot"]))
        self.cluster.fleetctl("start", "--healthy-for=2", "true.service", "once.service").ok()
        self.cluster.fleetctl("restart", "true.service", "once.service").ok()

    def test_a_global_unit_that_fails_on_one_machine(self):
        bad = self.machines[1]
        (bad.root / "var/tmp/break").touch()
        self.addCleanup((bad.root / "var/tmp/break").unlink)
        self.cluster.put_unit("all.service", service(service_lines=["ExecStartPre=/bin/sh -c '! test -e /var/tmp/break'"],
                                                     fleet_lines=["Global=true"]))
        rc, out, err = self.cluster.fleetctl("start", "all.service")
        self.assertEqual((rc, len(self.launched(out))), (1, 2), err)
        self.assertRegex(err, rf"Unit all\.service failed on {bad.name}")


class ReplaceGlobal(ClusterTest):
    UNIT = "all.service"

    def put(self, command="/bin/sleep infinity", *lines):
        self.cluster.put_unit(self.UNIT, service(command, service_lines=list(lines), fleet_lines=["Global=true"]))

    def start(self):
        self.put()
        self.cluster.fleetctl("start", self.UNIT).ok()
        self.by_id = sorted(self.machines, key=lambda machine: machine.id)
        return self.pids()

    def pids(self):
        return [machine.main_pid(self.UNIT) for machine in self.by_id]

    def commands(self):
        """Return the last word of what runs on each machine."""
        return [machine.exec("cat", f"/proc/{pid}/cmdline").ok().split("\0")[-2] for machine, pid in zip(self.by_id, self.pids())]

    def test_a_broken_version_costs_one_machine(self):
        """It dies after a second. The first machine runs the former version again, the others never stop it."""
        before = self.start()
        self.put("/bin/sh -c 'sleep 1; exit 3'")
        rc, out, err = self.cluster.fleetctl("start", "--replace", self.UNIT)
        self.assertEqual((rc, out), (1, f"Triggered global unit {self.UNIT} start\n"), err)
        self.assertIn(f"the new version failed on {self.by_id[0].name}, where the former one runs again; no other machine was "
                      "touched\n", err)
        self.assertEqual(self.commands(), ["infinity"] * 3)
        after = self.pids()
        self.assertNotEqual(after[0], before[0])
        self.assertEqual(after[1:], before[1:])

        # Whoever starts the unit now gets what runs.
        rc, out, err = self.cluster.fleetctl("start", self.UNIT)
        self.assertEqual((rc, out.count("launched on"), "add --replace" in err), (1, 3, True), err)
        self.assertEqual(self.pids(), after)

    def test_it_goes_on_where_it_stopped(self):
        before = self.start()
        (self.by_id[1].root / "var/tmp/break").touch()
        self.put("/bin/sleep 4321", "ExecStartPre=/bin/sh -c '! test -e /var/tmp/break'")
        rc, _, err = self.cluster.fleetctl("start", "--replace", self.UNIT)
        self.assertEqual(rc, 1, err)
        self.assertIn("; it runs on 1 other machine, and the former one still runs on 1\n", err)
        self.assertEqual(self.commands(), ["4321", "infinity", "infinity"])
        middle = self.pids()
        self.assertEqual(middle[2], before[2])

        (self.by_id[1].root / "var/tmp/break").unlink()
        self.cluster.fleetctl("start", "--replace", self.UNIT).ok()
        self.assertEqual(self.commands(), ["4321"] * 3)
        self.assertEqual(self.pids()[0], middle[0])
        started = [int(machine.show(self.UNIT, "ActiveEnterTimestampMonotonic")) for machine in self.by_id]
        self.assertGreaterEqual(started[2] - started[1], 2e6)
        self.assertNotIn("former", self.cluster.units()[self.UNIT])

    def test_commands_leave_a_copy_running_while_no_version_starts(self):
        def put(seconds):
            self.put(f"/bin/sleep {seconds}", "ExecStartPre=/bin/test ! -e /var/tmp/down")

        put(4000)
        self.cluster.fleetctl("start", self.UNIT).ok()
        self.by_id = sorted(self.machines, key=lambda machine: machine.id)
        last = self.pids()[2]
        states = self.cluster.api("GET", f"/fleet/v1/state?facts=true&unitName={self.UNIT}").body["states"]
        wait_for(lambda: time.time() > max(state["since"] for state in states) + 8, 20, "the copies have run long enough to be relied on")
        marks = [machine.root / "var/tmp/down" for machine in self.by_id]
        for mark in marks:
            mark.touch()
            self.addCleanup(mark.unlink, missing_ok=True)
        for i, command in enumerate([("start", "--replace"), ("restart",)] * 2):
            put(4001 + i)
            rc, _, err = self.cluster.fleetctl(*command, self.UNIT)
            self.assertEqual((rc, "--parallel=3" in err, self.pids()[2]), (1, i >= 2, last), err)

        # The cause remains on the first two machines only.
        marks[2].unlink()
        self.cluster.fleetctl("restart", "--healthy-for=0", f"--machine={self.by_id[2].name}", self.UNIT).ok()
        self.assertIn("all machines have the new version", self.cluster.fleetctl("start", "--replace", self.UNIT).err)
        self.assertIn("4004", self.by_id[2].exec("cat", f"/proc/{self.pids()[2]}/cmdline").ok())
