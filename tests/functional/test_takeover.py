# SPDX-License-Identifier: Apache-2.0
"""The cluster finishes an update whose fleetctl is gone. tests/sim/test-takeover.c interrupts one after each write."""

import signal
import time

from harness import BUSY, DOCTOR_PAUSE_S, TTL_S, needs_etcd, wait_for
from updates import EXITS_1, FOLDER, SCRATCH, UpdateTest, job, replicas, server

WAITS = f"while test -e {SCRATCH}/slow; do sleep 0.1; done"


def web(version, fault="true", **sections):
    return {"web@.service": server(version, fault, fleet=["Instances=2"], **sections)}


def shop(version):
    return {"migrate.service": job(version, WAITS), **web(version, unit=["After=migrate.service"])}


class TakeoverTest(UpdateTest):
    def begin_migration(self, **how):
        """Return an apply whose job runs until the mark is removed."""
        self.deploy(shop(1))
        self.mark("slow")
        self.put_folder(shop(2))
        apply = self.begin("apply", "--healthy-for=1", FOLDER, **how)
        wait_for(lambda: ("migrate", 2) in self.starts(), what="the job runs")
        return apply

    def await_takeover(self):
        wait_for(lambda: self.last_update()["owner"].startswith("the leader"), 15, "the leader has taken over")

    def assert_finished(self):
        self.await_update("complete")
        self.assert_alive(replicas(2, 2))
        self.assertEqual(sorted(self.started_with(2)), ["migrate", "web@1", "web@2"])


class Owners(TakeoverTest):
    def test_a_crashed_service_is_back_within_30_s_of_a_kill(self):
        self.deploy({"web.service": server(1)})
        self.mark("slow")
        self.put_folder({"web.service": server(2, f"{WAITS}; {EXITS_1}")})
        apply = self.begin("apply", FOLDER)
        wait_for(lambda: self.started_with(2), what="the new version has begun")
        apply.end(signal.SIGKILL)
        killed = time.monotonic()
        self.unmark("slow")
        self.assert_alive([("web", 1)], timeout_s=10)
        self.assertLess(time.monotonic() - killed, 10 * BUSY)
        self.await_update("failed")
        self.assertEqual(self.runs_of("web"), [1, 2, 1])
        for command in ["list-services"], ["history", "--set=site"], ["why", "web"]:
            self.assertRegex(self.fleetctl(*command), r"update \d+ \(fleetctl apply .*\) has failed; last error: web.service has failed")

    def test_a_repeated_command_joins(self):
        self.assertIn("The cluster continues the update", self.begin_migration().end(signal.SIGINT))
        self.await_takeover()
        self.assertIn("is being run by the leader m1", self.fleetctl("list-services"))
        again = self.begin("apply", "--healthy-for=1", FOLDER)
        wait_for(lambda: "Joining the update" in again.said())
        self.unmark("slow")
        self.assertEqual(again.wait(), 0, again.said())
        self.assert_finished()

    def test_a_client_that_comes_back_shows_the_outcome(self):
        apply = self.begin_migration()
        apply.send(signal.SIGSTOP)
        self.await_takeover()
        apply.send(signal.SIGCONT)
        apply.process.send_signal(signal.SIGCONT)  # nsenter stops with its child
        self.unmark("slow")
        self.assertEqual(apply.wait(), 0, apply.said())
        self.assert_finished()

    def test_a_later_stop_wins(self):
        self.begin_migration().end(signal.SIGTERM)
        self.await_takeover()
        self.fleetctl("stop", "web@1.service", "web@2.service")
        self.unmark("slow")
        wait_for(lambda: self.last_update()["state"] not in ("running", "pausing"), what="the update has ended")
        self.assertIn("has stopped it meanwhile", self.last_update()["error"])
        self.assert_alive([])

    def test_a_later_scale_wins(self):
        apply = self.begin_migration()
        self.desk.fleetctl("scale", "web@.service=1")
        self.assertEqual(apply.wait(), 1)
        self.assertIn("another command has taken over: fleetctl scale, by root@m1", apply.said())
        self.unmark("slow")
        self.await_update("superseded")
        self.assert_alive(replicas(1))

    def test_a_paused_update_reverts_the_copy_that_fails(self):
        self.deploy(web(1))
        self.put_folder(web(2))
        apply = self.begin("apply", "--healthy-for=60", FOLDER, has_terminal=True)
        new, old = self.assert_alive(replicas(2, 1), timeout_s=10)
        apply.end(signal.SIGINT)
        self.await_takeover()
        self.desk.exec("kill", "-KILL", new.pid).ok()
        self.assert_alive(replicas(1, 1), timeout_s=10)
        self.assert_untouched([old])
        self.addCleanup(self.deploy, web(1))  # the revert is still being watched

    def test_a_repeated_rollback_changes_nothing(self):
        self.deploy(web(1))
        self.deploy(web(2))
        rollback = self.begin("rollback", "--healthy-for=1", "web@*")
        self.assert_alive(replicas(1, 2), timeout_s=10)
        rollback.end(signal.SIGTERM)
        self.await_update("complete")
        before = self.assert_alive(replicas(1, 1))
        self.fleetctl("rollback", "web@*")
        self.assert_untouched(before)

    def test_an_update_that_is_too_large_runs_all_the_same(self):
        padding = [f"Environment=P{i}={'x' * 1000}" for i in range(200)]
        files = {f"large{i}.service": server(i, service=padding) for i in range(6)}
        self.assertIn("the cluster cannot finish this update without fleetctl", self.apply(files))
        self.assert_alive([(f"large{i}", i) for i in range(6)])

    def test_active_updates_have_a_limit(self):
        def begin(number):
            update = {"by": "test", "kind": "apply", "state": "running", "request": f"{number:040x}", "description": "0" * 40}
            return self.desk.api("POST", "/fleet/v1/updates", update)

        begun = [begin(number).body for number in range(32)]
        self.assert_refused(begin(32), 429, "32 updates are under way")
        for update in begun:
            path = f"/fleet/v1/updates/{update['number']}"
            self.assertEqual(self.desk.api("PUT", path, {**{key: update[key] for key in update if key != "owner"}, "state": "paused"}).status, 204)
            self.assert_refused(self.desk.api("PUT", path, update), 410, "paused")
            verdict = f"/fleet/v1/versions/web.service?update={update['number']}&term={update['term']}"
            self.assert_refused(self.desk.api("PUT", verdict, {"started": True}), 410, "paused")


@needs_etcd("the leader stops, and then a member of etcd")
class Leaders(TakeoverTest):
    n_machines = 2
    ttl_s = TTL_S

    def test_the_next_leader_continues_after_an_outage_of_the_store(self):
        self.begin_migration().end(signal.SIGTERM)
        self.await_takeover()
        first = self.cluster.leader()
        self.addCleanup(first.begin_daemon)
        first.end_daemon()
        (self.desk,) = (machine for machine in self.machines if machine is not first)
        wait_for(lambda: self.cluster.leader() is self.desk, what="the other machine leads")
        first.begin_daemon()
        wait_for(lambda: self.last_update()["owner"] == f"the leader {self.desk.name}", 15, "it has taken over")
        self.cluster.members[0].stop()
        self.unmark("slow")
        self.cluster.members[0].start()
        self.await_update("complete")
        self.assert_alive(replicas(2, 2))


class GivingUp(TakeoverTest):
    def test_doctor_says_why(self):
        apply = self.begin_migration()
        description = self.last_update()["description"]
        self.cluster.etcdctl("del", f"/fleet/kept/{description}")
        apply.end(signal.SIGTERM)
        self.await_update("abandoned", 40)
        self.assertRegex(self.fleetctl("doctor", code=1), "was given up by the leader after 5 tries; last error: Cannot continue the update")
        self.unmark("slow")
        self.deploy(shop(2))
        self.assert_finished()
        wait_for(lambda: self.fleetctl("doctor"), pause_s=DOCTOR_PAUSE_S)
