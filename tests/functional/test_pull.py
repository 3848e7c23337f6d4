# SPDX-License-Identifier: Apache-2.0
"""A cluster that fetches its unit files from git: units/examples/pull."""

import shutil

from harness import TOP, TTL_S, wait_for
from updates import EXITS_1, SCRATCH, UpdateTest, server

REPOSITORY = f"{SCRATCH}/infra"
FOLDER = f"{SCRATCH}/pull"


class Pull(UpdateTest):
    """The timer fires once, and the tests begin the other runs themselves, unless they say otherwise."""

    n_machines = 2
    store_apart = True
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        self.repository = self.desk.root / REPOSITORY[1:]
        self.desk.exec("git", "init", "-q", "-b", "main", REPOSITORY).ok()
        (self.repository / "fleet.set").write_text("infra\n")

    def git(self, *arguments):
        return self.desk.exec("git", "-C", REPOSITORY, "-c", "user.name=anna", "-c", "user.email=anna@example.org", *arguments).ok()

    def push(self, version, fault="true", **sections):
        """Commit a version of a service. Return the commit."""
        (self.repository / "shop.service").write_text(server(version, fault, **sections))
        self.git("add", "-A")
        self.git("commit", "-qm", "a version")
        return self.git("rev-parse", "HEAD").strip()

    def put_example(self, folder, every="1h", host="m1"):
        shutil.copytree(TOP / "units/examples/pull", folder, dirs_exist_ok=True)
        for unit, text in {
            "pull.service": f"[Unit]\nStartLimitIntervalSec=0\n[Service]\nEnvironment=REPOSITORY={REPOSITORY}\n[X-Fleet]\nMachineMetadata=hostname={host}\n",
            "pull.timer": f"[Timer]\nOnActiveSec=\nOnActiveSec=1\nOnUnitActiveSec={every}\nAccuracySec=100ms\n",
        }.items():
            (folder / f"{unit}.d").mkdir(exist_ok=True)
            (folder / f"{unit}.d/test.conf").write_text(text)

    def result(self):
        return self.fleetctl("list-unit-files", "--no-legend", "--fields=desc", "pull-result*").strip()

    def await_result(self, commit, result):
        wait_for(lambda: self.result() == f"{commit} {result}", 20, f"the commit has {result}")
        wait_for(lambda: self.desk.main_pid("pull.service") == 0, what="the run ends")

    def begin(self):
        commit = self.push(1)
        self.put_example(self.desk.root / FOLDER[1:])
        self.fleetctl("apply", "--set=pull", FOLDER)
        self.await_result(commit, "applied")
        return self.assert_alive([("shop", 1)])

    def pull(self, machine=None):
        """Run it once. Return whether the run succeeded."""
        return (machine or self.desk).exec("systemctl", "start", "pull.service").rc == 0

    def await_doctor(self, code):
        def agrees():
            said = self.fleetctl("doctor", code=code)
            return code == 0 or "pull.service" in said

        wait_for(agrees, what=f"doctor exits with {code}")

    def test_pull_leaves_a_rollback_and_a_stop_in_place_wherever_it_runs(self):
        self.begin()
        commit = self.push(2)
        self.assertTrue(self.pull())
        self.assert_alive([("shop", 2)])
        self.assertIn(f"git {commit}", self.fleetctl("history", "shop.service"))

        self.fleetctl("rollback", "--healthy-for=0", "shop.service")
        self.assertTrue(self.pull())
        self.assert_alive([("shop", 1)])

        # A machine that has never pulled, as after a failover.
        self.fleetctl("stop", "shop.service")
        other = self.machines[1]
        shutil.copytree(self.repository, other.root / REPOSITORY[1:])
        self.fleetctl("destroy", "pull.timer", "pull.service")
        self.put_example(self.desk.root / FOLDER[1:], host=other.name)
        self.fleetctl("apply", "--set=pull", FOLDER)
        self.assertTrue(self.pull(other))
        self.assert_alive([])

    def test_doctor_shows_a_failed_commit_until_another_succeeds(self):
        self.begin()
        self.await_doctor(0)
        self.push(2, EXITS_1)
        for _ in range(3):
            self.assertFalse(self.pull())
            self.await_doctor(1)
        self.assert_alive([("shop", 1)])
        self.assertEqual(self.started_with(2), ["shop"])

        self.push(3)
        self.assertTrue(self.pull())
        self.assert_alive([("shop", 3)])
        self.await_doctor(0)

    def test_pull_tries_again_after_trouble_that_is_not_the_commits(self):
        self.begin()
        self.push(2, fleet=["HealthyFor=0"])
        self.repository.rename(f"{self.repository}.away")
        self.assertFalse(self.pull())
        self.await_doctor(1)
        self.desk.exec("mv", f"{REPOSITORY}.away", REPOSITORY).ok()
        self.assertTrue(self.pull())
        self.assert_alive([("shop", 2)])

        store = self.cluster.members[0]
        for version, interrupt, timeout in (3, self.kill_apply, "1h"), (4, store.stop, "8s"):
            with self.subTest(version):
                # The apply waits until the test lets the service start.
                waits = f"ExecStartPre=/bin/sh -c 'until test -e {SCRATCH}/go; do sleep 0.1; done'"
                commit = self.push(version, service=[waits], fleet=["HealthyFor=0", f"UpdateTimeout={timeout}"])
                self.unmark("go")
                self.desk.exec("systemctl", "start", "--no-block", "pull.service").ok()
                wait_for(lambda: any(machine.show("shop.service", "SubState") == "start-pre" for machine in self.machines), what="apply is under way")
                interrupt()
                wait_for(lambda: self.desk.show("pull.service", "ActiveState") == "failed", 90, "the run fails")
                store.start()
                self.cluster.wait_for_machines(self.machines)
                self.mark("go")
                self.assertNotIn(commit, self.result())
                self.assertTrue(self.pull(), self.desk.journal("pull.service"))
                self.assertEqual(self.result(), f"{commit} applied")
                self.assert_alive([("shop", version)])

    def kill_apply(self):
        self.desk.exec("kill", "-KILL", self.desk.exec("pgrep", "-P", self.desk.main_pid("pull.service"), "fleetctl").ok().strip()).ok()

    def test_pull_updates_its_own_units_and_finishes_that_run(self):
        """Here the timer begins every run."""
        self.put_example(self.repository, every="1s")
        commit = self.push(1)
        self.fleetctl("apply", REPOSITORY)
        self.await_result(commit, "applied")

        self.put_example(self.repository, every="2s")
        script = self.repository / "pull.sh"
        script.write_text(script.read_text().replace("set -eu\n", f"set -eu\necho script 2 >>{SCRATCH}/starts\n"))
        commit = self.push(2)
        self.await_result(commit, "applied")
        self.assert_alive([("shop", 2)])
        wait_for(lambda: len(self.runs_of("script")) >= 2, what="the timer runs the new script")
        journal = self.desk.exec("journalctl", "-o", "cat", "-u", "pull.service", f"--since=@{self.git('log', '-1', '--format=%ct').strip()}").ok()
        self.assertEqual(journal.count("~ shop.service"), 1, journal)
        self.assertNotIn("code=killed", journal)
