# SPDX-License-Identifier: Apache-2.0
"""A job whose first run has failed, and that systemd runs again: for Restart=, or for a unit that pulls it in."""

from harness import wait_for
from tiers import trixie
from updates import FOLDER, SCRATCH, UpdateTest, job, server

# A run fails if the mark "bad" exists when it begins. It lasts while the mark "slow" exists.
RUN = f"test ! -e {SCRATCH}/bad || exit 1; while test -e {SCRATCH}/slow; do sleep 0.1; done; echo ok >>{SCRATCH}/successes"
ONCE = ["Type=oneshot"]
RETRIED = [*ONCE, "Restart=on-failure", "RestartSec=0.5"]
NO_LIMIT = ["StartLimitIntervalSec=0"]


class LaterRuns(UpdateTest):
    n_machines = 2

    def setUp(self):
        super().setUp()
        self.mark("bad")

    def start(self, name, text, *flags, code=0):
        self.put_folder({f"{name}.service": text})
        self.fleetctl("start", *flags, f"{FOLDER}/{name}.service", code=code)

    def fail_once(self, service, unit=(), fleet=()):
        """Return the job's machine."""
        self.start("job", job(1, RUN, service=service, unit=[*NO_LIMIT, *unit], fleet=fleet), code=1)
        return next(machine for machine in self.machines if self.starts([machine]))

    def other(self, machine):
        return next(other for other in self.machines if other is not machine)

    def state(self, machine):
        return self.cluster.record(f"state/{machine.id}/job.service") or {}

    def await_success(self, *machines):
        wait_for(lambda: all(state.get("generation") and state["active"] == "inactive" and "why" not in state for state in map(self.state, machines)),
                 20, "the job is done")

    def n_successes(self):
        paths = [machine.root / SCRATCH[1:] / "successes" for machine in self.machines]
        return sum(len(path.read_text().split()) for path in paths if path.exists())

    def drain(self, machine):
        self.addCleanup(self.desk.fleetctl, "undrain", machine.id)
        return self.begin("drain", machine.id)

    def assert_moves_without_a_run(self, machine):
        self.assertEqual(self.drain(machine).wait(), 0)
        self.await_success(self.other(machine))
        self.assert_not_repeated(machine)

    def assert_not_repeated(self, machine):
        self.assertNotIn(("job", 1), self.starts([self.other(machine)]))
        self.assertEqual(self.n_successes(), 1)

    @trixie
    def test_a_retry_completes_the_request(self):
        files = {"job.service": job(1, RUN, service=RETRIED, unit=NO_LIMIT)}
        self.apply(files, code=1)
        machine = next(machine for machine in self.machines if self.starts([machine]))
        self.start("app", server(1, fleet=["WaitFor=job.service"]), "--no-block")
        self.unmark("bad")
        self.assert_alive([("app", 1)], timeout_s=20)
        self.await_success(machine)
        self.apply(files)
        self.assertNotIn("job.service", self.fleetctl("doctor"))
        self.assert_moves_without_a_run(machine)

    def test_so_does_a_run_that_another_unit_pulls_in(self):
        machine = self.fail_once(ONCE)
        self.unmark("bad")
        self.start("app", server(1, unit=["Requires=job.service", "After=job.service"], fleet=["MachineOf=job.service"]))
        self.await_success(machine)
        self.fleetctl("destroy", "app.service")
        self.assert_moves_without_a_run(machine)

    def test_and_one_while_fleetd_is_away(self):
        machine = self.fail_once(ONCE)
        wait_for(lambda: self.cluster.record("job/job.service").get("last"), what="the failure is recorded")
        machine.end_daemon()
        self.unmark("bad")
        machine.exec("systemctl", "start", "job.service").ok()
        machine.begin_daemon()
        self.await_success(machine)
        self.assert_moves_without_a_run(machine)

    @trixie
    def test_a_retry_may_finish_in_a_drain(self):
        machine = self.fail_once(RETRIED)
        self.mark("slow")
        self.unmark("bad")
        wait_for(lambda: machine.exec("pgrep", "-fx", "sleep 0.1").rc == 0 and not self.cluster.record("job/job.service").get("last"), what="it runs")
        wait_for(lambda: "systemd is starting it now" in self.fleetctl("why", "job.service"), what="why tells of the run")
        self.assertIn("wait, since systemd is starting it now", self.fleetctl("doctor", code=1))
        drain = self.drain(machine)
        wait_for(lambda: "may still run it" in self.state(self.other(machine)).get("waits", ""), what="the next machine waits")
        self.unmark("slow")
        self.assertEqual(drain.wait(), 0)
        self.await_success(self.other(machine))
        self.assert_not_repeated(machine)

    @trixie
    def test_retries_without_end_hold_up_no_drain_and_no_start(self):
        machine = self.fail_once(RETRIED)
        wait_for(lambda: len(self.starts()) > 2, what="two retries")
        self.assertIn("exited with status 1", self.fleetctl("start", "--block-attempts=10", "job.service", code=1))
        (self.other(machine).root / SCRATCH[1:] / "bad").unlink()
        self.assertEqual(self.drain(machine).wait(), 0)
        self.await_success(self.other(machine))
        wait_for(lambda: not self.state(machine), what="the former copy is gone")
        self.assertEqual(self.n_successes(), 1)

    def test_a_stop_a_reset_and_a_skipped_start_are_no_success(self):
        trap = f'ExecStartPre=/bin/sh -c \'trap "exit 0" TERM; while test -e {SCRATCH}/slow; do sleep 0.1; done\''
        for sandbox in ([], [f"BindPaths={SCRATCH}"]):  # the second gets no command from fleet that marks its end
            with self.subTest(sandbox):
                machine = self.fail_once([*ONCE, trap, *sandbox], unit=[f"ConditionPathExists=!{SCRATCH}/skip"], fleet=[f"MachineID={self.desk.id}"])
                machine.exec("systemctl", "reset-failed", "job.service").ok()
                self.mark("skip")
                machine.exec("systemctl", "start", "job.service").ok()
                self.unmark("skip")
                self.mark("slow")
                machine.exec("systemctl", "start", "--no-block", "job.service").ok()
                wait_for(lambda: self.state(machine)["sub"] == "start-pre" and not self.cluster.record("job/job.service").get("last"), what="it runs")
                machine.exec("systemctl", "stop", "job.service").ok()
                self.unmark("slow")
                wait_for(lambda: self.cluster.record("job/job.service").get("last"), what="the failure is recorded again")
                self.assertIn("why", self.state(machine))

                self.unmark("bad")
                machine.exec("systemctl", "start", "job.service").ok()
                self.await_success(machine)
                self.mark("bad")
                self.fleetctl("destroy", "job.service")

    def test_nor_is_a_reset_after_a_run_that_has_failed_in_its_last_command(self):
        self.unmark("bad")
        machine = self.fail_once([*ONCE, f"ExecStopPost=/usr/bin/test -e {SCRATCH}/clean"])
        wait_for(lambda: self.cluster.record("job/job.service").get("last"), what="the failure is recorded")
        machine.exec("systemctl", "reset-failed", "job.service").ok()
        wait_for(lambda: self.state(machine)["active"] == "inactive", what="the reset is reported")
        self.start("app", server(1, fleet=["WaitFor=job.service"]), "--block-attempts=4", code=1)
        self.assertIn("why", self.state(machine))

        self.mark("clean")
        machine.exec("systemctl", "start", "job.service").ok()
        self.assert_alive([("app", 1)], timeout_s=20)

    @trixie
    def test_a_late_signal_of_a_failure_hides_no_success(self):
        machine = self.fail_once(ONCE)
        wait_for(lambda: self.cluster.record("job/job.service").get("last"), what="the failure is recorded")
        machine.exec("systemctl", "kill", "--kill-who=main", "--signal=STOP", "fleet").ok()
        self.assertNotEqual(machine.exec("systemctl", "start", "job.service").rc, 0)
        self.unmark("bad")
        machine.exec("systemctl", "start", "job.service").ok()
        machine.exec("systemctl", "kill", "--kill-who=main", "--signal=CONT", "fleet").ok()
        self.await_success(machine)
        self.assert_moves_without_a_run(machine)

    def test_a_global_job(self):
        self.fail_once(RETRIED, fleet=["Global=true"])
        wait_for(lambda: all("why" in self.state(machine) for machine in self.machines), what="it has failed everywhere")
        self.unmark("bad")
        self.await_success(*self.machines)
        away = self.machines[1]
        away.end_daemon()
        wait_for(lambda: away.id not in self.cluster.machine_ids(self.desk), 20, "it is lost")
        away.begin_daemon()
        self.await_success(*self.machines)
        self.assertEqual(self.n_successes(), 2)
