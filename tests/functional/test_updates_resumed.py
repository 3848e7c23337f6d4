# SPDX-License-Identifier: Apache-2.0
"""Updates that follow an unfinished one: after an interruption, a canary, a failed job, a stop or a change of scale."""

import signal

from harness import wait_for
from updates import EXITS_1, FOLDER, SCRATCH, UpdateTest, job, replicas, server


def web(version, fault="true", n=2, **sections):
    return {"web@.service": server(version, fault, fleet=[f"Instances={n}"] if n else [], **sections)}


class Resumed(UpdateTest):
    def interrupt_apply(self, files, *flags, once):
        """Kill fleetctl as soon as the condition holds. Nobody takes the update over, as in a cluster of an older version."""
        self.put_folder(files)
        apply = self.begin("apply", "--healthy-for=600", *flags, FOLDER)
        wait_for(once, what="the apply has come far enough")
        apply.end(signal.SIGKILL)
        update = self.last_update()
        self.desk.api("PUT", f"/fleet/v1/updates/{update['number']}", {**update, "state": "paused"})
        self.await_update("paused")

    def process_of(self, version):
        return next((process for process in self.processes() if process.version == version), None)

    def test_a_revert_skips_a_version_that_crashed_unobserved(self):
        self.deploy(web(1))
        self.interrupt_apply(web(2), once=lambda: self.process_of(2))
        self.kill(self.process_of(2))
        self.apply(web(3, EXITS_1), code=1)
        self.assert_alive(replicas(1, 1))
        self.assertEqual(self.fleetctl("history", "web@1.service").count("failed"), 2)

    def test_an_interrupted_swap_still_brings_the_predecessor_back(self):
        others = {"a.service": server(1), "b.service": server(1)}
        self.deploy({**others, "old.service": server(1)})
        fails_again = f"mkdir {SCRATCH}/started || exit 1"
        renamed = {**others, "new.service": server(2, fails_again, fleet=["Conflicts=old.service"])}
        self.interrupt_apply(renamed, "--prune", once=lambda: self.process_of(2))
        self.kill(self.process_of(2))
        self.apply(renamed, "--prune", code=1)
        self.assert_alive([("a", 1), ("b", 1), ("old", 1)])

    def test_a_stopped_replica_gets_its_former_content_back(self):
        self.deploy(web(1))
        self.fleetctl("stop", "web@2.service")
        self.apply(web(2, EXITS_1), code=1)
        self.assertEqual(self.stored_version("web@2"), 1)
        self.assert_alive(replicas(1, None))

    def test_rollback_returns_a_canary_past_earlier_canaries(self):
        self.deploy(web(1))
        for version in 2, 3:
            self.apply(web(version), "--canary=1", "--healthy-for=0")
        _, other = self.assert_alive(replicas(3, 1))
        self.fleetctl("rollback", "--healthy-for=0", "web@*")
        self.assert_alive(replicas(1, 1))
        self.assert_untouched([other])

    def test_replicas_without_a_history_follow_a_rollback(self):
        for selection in "web@*", "--set=site":
            self.deploy(web(1, n=None))
            self.fleetctl("scale", "--healthy-for=0", "web@.service=1")
            self.deploy(web(2, n=None))
            self.fleetctl("scale", "--healthy-for=0", "web@.service=2")
            self.fleetctl("rollback", "--healthy-for=0", selection)
            self.assert_alive(replicas(1, 1))
            self.fleetctl("destroy", "web@*")

    def test_scale_starts_nothing_before_its_job_has_succeeded(self):
        after = {"unit": ["After=migrate.service"]}
        self.deploy({"migrate.service": job(1), **web(1, **after)})
        self.apply({"migrate.service": job(2, EXITS_1), **web(2, n=3, **after)}, "--no-revert", code=1)
        self.assertIn("the job migrate.service has not succeeded", self.fleetctl("scale", "web@.service=3", code=1))
        self.assert_alive(replicas(1, 1))
