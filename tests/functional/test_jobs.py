# SPDX-License-Identifier: Apache-2.0
"""A job, which is a oneshot service without RemainAfterExit=yes, runs once per request, whatever becomes of its machine; a global one on each
machine, and again after a boot."""

from harness import TTL_S, ClusterTest, let_pass, service, wait_for
from tiers import sanitized

# Each run leaves a line on its machine's disk when it begins, and one when it ends.
RUN = "/bin/sh -c 'echo begins >>/root/runs; while test -e /run/go-slow; do sleep 0.1; done; echo ends >>/root/runs'"
JOB = service(RUN, service_lines=["Type=oneshot"])
GLOBAL_JOB = service(RUN, service_lines=["Type=oneshot"], fleet_lines=["Global=true"])


class Jobs(ClusterTest):
    store_apart = True
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        for machine in self.machines:
            machine.exec("rm", "-f", "/root/runs", "/run/go-slow").ok()

    def runs(self, machine):
        path = machine.root / "root/runs"
        return path.read_text().split() if path.exists() else []

    def where_it_ran(self):
        return next(m for m in self.machines if self.runs(m))

    def wait_done(self, *machines):
        """Wait until one of these machines answers for the request. Return it."""

        def find():
            for state in self.cluster.states(machines[0]):
                machine = next((m for m in machines if m.id == state["machineID"]), None)
                unit = self.cluster.units(machines[0]).get("job.service", {})
                if machine and state["systemdActiveState"] == "inactive" and unit.get("currentState") == "launched":
                    return machine
            return None

        return wait_for(find, 30, "the job is done")

    def begin_slowly(self, text=JOB):
        """Start a job that ends when /run/go-slow is removed. Return its machine."""
        for machine in self.machines:
            (machine.root / "run/go-slow").touch()
        self.cluster.put_unit("job.service", text)
        self.cluster.fleetctl("start", "--no-block", "job.service").ok()
        return wait_for(lambda: next((m for m in self.machines if self.runs(m)), None), what="it runs")

    def test_a_job_that_has_ended_is_not_run_again_elsewhere(self):
        self.cluster.start({"job.service": JOB}).ok()
        first = self.where_it_ran()
        first.exec("systemctl", "stop", "fleet.socket", "fleet.service").ok()
        second = self.wait_done(*(m for m in self.machines if m is not first))
        first.exec("systemctl", "start", "fleet.socket", "fleet.service").ok()
        self.cluster.wait_for_machines(self.machines)
        self.assertIn(f"finished earlier, and now on {second.name}", self.cluster.fleetctl("why", "job.service").out)

        second.power_off()
        left = [m for m in self.machines if m is not second]
        self.wait_done(*left)
        self.assertEqual([line for m in left for line in self.runs(m)], ["begins", "ends"])
        second.power_on()
        self.cluster.wait_for_machines(self.machines)
        self.assertEqual(self.runs(second), [])

        self.cluster.fleetctl("start", "job.service").ok()
        self.assertEqual(sum(len(self.runs(m)) for m in self.machines), 4, "another request is another run")

    def test_a_job_may_finish_on_a_machine_that_leaves(self):
        leaver = self.begin_slowly(JOB + "[Service]\nExecStopPost=/bin/sleep 0.5\n")  # which a stop would cancel
        others = [m for m in self.machines if m is not leaver]
        leaver.exec("systemctl", "stop", "--no-block", "fleet.service").ok()
        text = f"waits for machine {leaver.name}, which may still run it"
        states = [f"state/{machine.id}/job.service" for machine in others]
        wait_for(lambda: any((self.cluster.record(key) or {}).get("waits") == text for key in states), what="the next one waits")
        (leaver.root / "run/go-slow").unlink()
        wait_for(lambda: leaver.show("fleet.service", "ActiveState") == "inactive", 20, "it has left")
        self.wait_done(*others)
        self.assertEqual([self.runs(m) for m in (leaver, *others)], [["begins", "ends"], [], []])

    def test_the_run_of_a_timer_that_cannot_move_may_finish_on_a_machine_that_leaves(self):
        leaver = self.machines[0]
        here = f"MachineID={leaver.id}"
        (leaver.root / "run/go-slow").touch()
        self.cluster.put_unit("tick.service", service(RUN, service_lines=["Type=oneshot"], fleet_lines=[here]))
        self.cluster.fleetctl("load", "tick.service").ok()
        self.cluster.start({"tick.timer": f"[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n[X-Fleet]\n{here}\n"}).ok()
        wait_for(lambda: self.runs(leaver), what="it runs")
        leaver.exec("systemctl", "stop", "--no-block", "fleet.service").ok()
        wait_for(lambda: self.cluster.record(f"schedule/{leaver.id}/tick.service").get("leaving"), what="it has no other place")
        # Beyond fleet's TimeoutStopSec=, whose extension systemd forgets in a reload.
        let_pass(5.5)
        leaver.exec("systemctl", "daemon-reload").ok()
        (leaver.root / "run/go-slow").unlink()
        wait_for(lambda: leaver.show("fleet.service", "ActiveState") == "inactive", 20, "it has left")
        self.assertEqual((self.runs(leaver), leaver.show("fleet.service", "Result")), (["begins", "ends"], "success"))
        leaver.exec("systemctl", "start", "fleet.service").ok()
        wait_for(lambda: leaver.show("fleet.service", "TimeoutStopUSec") == "5s", what="the next run has its usual time to stop")

    def test_the_run_of_a_global_timer_may_finish_on_a_machine_that_leaves(self):
        leaver = self.machines[0]
        (leaver.root / "run/go-slow").touch()
        self.cluster.put_unit("all.service", GLOBAL_JOB)
        self.cluster.fleetctl("load", "all.service").ok()
        self.cluster.start({"all.timer": "[Timer]\nOnActiveSec=0\nAccuracySec=1ms\n[X-Fleet]\nGlobal=true\n"}).ok()
        wait_for(lambda: self.runs(leaver), what="it runs")
        leaver.exec("systemctl", "stop", "--no-block", "fleet.service").ok()
        wait_for(lambda: self.cluster.record(f"schedule/{leaver.id}/all.service").get("leaving"), what="it has no other place")
        let_pass(1)
        (leaver.root / "run/go-slow").unlink()
        wait_for(lambda: leaver.show("fleet.service", "ActiveState") == "inactive", 20, "it has left")
        self.assertEqual(self.runs(leaver), ["begins", "ends"])

    @sanitized
    def test_a_job_that_ends_while_fleetd_is_away_is_done(self):
        for machine in self.machines:
            machine.configure(ttl_s=60)
            self.addCleanup(machine.configure)
        machine = self.begin_slowly()
        machine.end_daemon()
        (machine.root / "run/go-slow").unlink()
        wait_for(lambda: machine.show("job.service", "ActiveState") == "inactive")
        machine.begin_daemon()
        self.assertIs(self.wait_done(*self.machines), machine)
        self.assertEqual(self.runs(machine), ["begins", "ends"])
        self.assertTrue(self.cluster.record("job/job.service")["ended"])

    def test_a_job_that_is_stopped_while_fleetd_is_away_begins_again(self):
        for machine in self.machines:
            machine.configure(ttl_s=60)
            self.addCleanup(machine.configure)
        machine = self.begin_slowly(service(RUN.replace("echo begins", 'trap "exit 0" TERM; echo begins'), service_lines=["Type=oneshot"]))
        machine.end_daemon()
        machine.exec("systemctl", "stop", "job.service").ok()
        self.assertEqual(machine.show("job.service", "ActiveState"), "inactive")
        (machine.root / "run/go-slow").unlink()
        machine.begin_daemon()
        self.assertIs(self.wait_done(*self.machines), machine)
        self.assertEqual(self.runs(machine), ["begins", "begins", "ends"])

    def test_a_job_that_has_timed_out_is_not_run_again(self):
        for machine in self.machines:
            machine.configure(ttl_s=60)
            self.addCleanup(machine.configure)
        machine = self.begin_slowly(service(RUN, service_lines=["Type=oneshot", "TimeoutStartSec=1"]))
        wait_for(lambda: self.cluster.record("job/job.service").get("timedOut"), what="its end is recorded")

        self.cluster.fleetctl("start", "--no-block", "job.service").ok()
        wait_for(lambda: len(self.runs(machine)) == 2, what="another request is another run")
        machine.end_daemon()
        wait_for(lambda: machine.show("job.service", "ActiveState") == "failed")
        machine.begin_daemon()
        wait_for(lambda: "is not repeated" in (self.cluster.record(f"state/{machine.id}/job.service") or {}).get("why", ""))
        self.assertEqual(self.runs(machine), ["begins"] * 2)

    def wait_answers(self, *machines):
        """Wait until each of these machines says that the global job's latest request is done there."""
        generation = self.cluster.record("unit/job.service")["generation"]

        def is_done(machine):
            state = self.cluster.record(f"state/{machine.id}/job.service") or {}
            return (state.get("generation"), state.get("active")) == (generation, "inactive")

        wait_for(lambda: all(is_done(machine) for machine in machines), 30, "the job is done everywhere")

    def test_a_global_job_runs_once_on_each_machine_and_boot(self):
        restarted, away, rebooted = self.machines
        self.cluster.start({"job.service": GLOBAL_JOB}).ok()
        self.wait_answers(*self.machines)
        self.assertEqual([self.runs(m) for m in self.machines], [["begins", "ends"]] * 3)

        # Its lease ends while fleetd is away, so that what it reported is gone.
        restarted.end_daemon()
        wait_for(lambda: restarted.id not in self.cluster.machine_ids(away), 20, "it is lost")
        restarted.begin_daemon()
        self.cluster.wait_for_machines(self.machines)
        self.wait_answers(restarted)
        self.assertEqual(self.runs(restarted), ["begins", "ends"])

        # Another request is another run. On one machine it ends while fleetd is away.
        (away.root / "run/go-slow").touch()
        self.cluster.fleetctl("start", "--no-block", "job.service").ok()
        wait_for(lambda: len(self.runs(away)) == 3, what="it runs again")
        away.end_daemon()
        (away.root / "run/go-slow").unlink()
        wait_for(lambda: away.show("job.service", "ActiveState") == "inactive")
        away.begin_daemon()
        self.wait_answers(*self.machines)
        self.assertEqual([self.runs(m) for m in self.machines], [["begins", "ends"] * 2] * 3)

        rebooted.power_off()
        rebooted.power_on()
        wait_for(lambda: len(self.runs(rebooted)) == 6, 20, "it runs after the boot")
        self.wait_answers(*self.machines)
        self.assertEqual([self.runs(m) for m in self.machines], [["begins", "ends"] * n for n in (2, 2, 3)])
