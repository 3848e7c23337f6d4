# SPDX-License-Identifier: Apache-2.0
"""Updates that 2.4.0 has stored are finished or taken back after an upgrade, and units fail over meanwhile. Run it like test_upgrade.py."""

import signal

from harness import Cluster, wait_for
from updates import SCRATCH, UpdateTest, job, server
from upgrading import TTL_S, former_root, upgrade

TAG = "$$VERSION"
NO_ENGINE = "disable_engine=true"


def held(mark):
    """Commands that wait while the mark exists for their version."""
    return f"while test -e {SCRATCH}/{mark}-{TAG}; do sleep 0.1; done"


class Unfinished(UpdateTest):
    """m1 serves the store and leads, the sets run on m2, and m3 is lost."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(former_root(), 3, options={"m2": [NO_ENGINE], "m3": [NO_ENGINE]}, ttl_s=TTL_S, store="served")

    def write_set(self, name, files):
        folder = self.desk.root / "root" / name
        folder.mkdir()
        for path, text in {"fleet.set": f"{name}\nTAG=1\nDeploy=TAG\n", **files}.items():
            (folder / path).write_text(text.replace(f"VERSION={TAG}", "VERSION={{TAG}}"))
        self.fleetctl("apply", "--healthy-for=0", f"/root/{name}")

    def write_sets(self):
        on_m2 = [f"MachineID={self.machines[1].id}", "HealthyFor=1s"]
        for name in "applied", "deployed":
            self.write_set(name, {
                f"{name}-job.service": job(TAG, held(name), fleet=on_m2[:1]),
                f"{name}@.service": server(TAG, unit=[f"After={name}-job.service"], fleet=[*on_m2, "Instances=2"]),
            })
        self.write_set("reverted", {
            "reverted@.service": server(TAG, service=[f"ExecStartPre=/bin/sh -c '{held('reverted')}'"], fleet=[*on_m2, "Instances=2"]),
            "worker.service": server(TAG, f"test {TAG} = 1 || exit 1", unit=["After=reverted@1.service reverted@2.service"], fleet=on_m2),
        })
        self.write_set("steady", {"steady@.service": server(TAG, fleet=["Instances=3"])})

    def update_of(self, name):
        return [update for update in self.desk.api("GET", "/fleet/v1/updates").body["updates"] if update.get("set") == name][-1]

    def await_end(self, name, state):
        wait_for(lambda: self.update_of(name)["state"] != "running", 90, f"the update of {name} has ended")
        self.assertEqual(self.update_of(name)["state"], state, self.update_of(name))

    def versions(self, name):
        return [process.version for process in self.processes() if process.unit.startswith(name)]

    def leave_updates_unfinished(self):
        for mark in "applied-2", "deployed-2", "reverted-1":
            self.mark(mark)
        clients = [self.begin("apply", "--var=TAG=2", "/root/applied"), *(self.begin("deploy", f"--set={name}", "TAG=2") for name in ("deployed", "reverted"))]
        wait_for(lambda: {"applied-job", "deployed-job"} <= set(self.started_with(2)), 60, "the jobs run")
        wait_for(lambda: self.update_of("reverted").get("reverting") and self.versions("reverted@") == [2], 60, "one copy is on its way back")
        for client in clients:
            client.end(signal.SIGKILL)

    def test_updates_are_finished_and_units_fail_over(self):
        m1, m2, m3 = self.machines
        self.write_sets()
        self.leave_updates_unfinished()
        steady = [process for process in self.processes() if process.unit.startswith("steady@")]
        self.assertIn(m3.name, [process.machine for process in steady])

        # The new leader works with an old agent.
        upgrade(self.cluster, m1)
        m3.power_off()
        self.unmark("applied-2")
        self.await_end("applied", "complete")
        wait_for(lambda: self.versions("steady@") == [1] * 3, 6 * TTL_S, "the unit of m3 has failed over")

        m3.power_on()
        self.cluster.wait_for_machines(self.machines, 60)
        upgrade(self.cluster, m2)
        upgrade(self.cluster, m3)
        self.unmark("deployed-2")
        self.unmark("reverted-1")
        self.await_end("deployed", "complete")
        self.await_end("reverted", "failed")

        self.assertNotIn("retry", self.update_of("reverted"))
        self.assert_alive([("worker", 1), *((f"steady@{i}", 1) for i in (1, 2, 3)),
                           *((f"{name}@{i}", version) for name, version in {"applied": 2, "deployed": 2, "reverted": 1}.items() for i in (1, 2))], timeout_s=20)
        self.assert_untouched([process for process in steady if process.machine != m3.name])
        for name in "applied", "deployed":
            self.assertEqual([self.runs_of(f"{name}-job"), self.runs_of(f"{name}@1")], [[1, 2], [1, 2]])
        self.assertEqual(self.runs_of("worker"), [1, 2, 1])
        self.fleetctl("deploy", "--set=reverted", "--rollback")
