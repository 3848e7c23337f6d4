# SPDX-License-Identifier: Apache-2.0
"""What follows a failed deployment, judged by the processes. tests/sim/test-after-failure.c has all combinations."""

import tiers
from harness import TTL_S, wait_for
from updates import FOLDER, SCRATCH, UpdateTest, job, replicas, server

# As Alembic does, it refuses a schema that is newer than its own.
MIGRATION = (f"test $$(cat {SCRATCH}/schema || echo 0) -le $$VERSION || {{ echo unknown revision; exit 1; }}; "
             f"while test -e {SCRATCH}/slow; do sleep 0.1; done; echo $$VERSION >{SCRATCH}/schema; echo migrated to $$VERSION; sleep 0.2")
FAULT = f"test ! -e {SCRATCH}/bad-%p-$$VERSION || exit 1"


class AfterFailure(UpdateTest):
    n_machines = 2
    ttl_s = TTL_S

    def setUp(self):
        super().setUp()
        waits, here = "WaitFor=migrate.service", f"MachineID={self.desk.id}"
        service = server(0, FAULT, fleet=[waits, "Instances=2", "HealthyFor=1s"])
        units = {"web@.service": service, "worker@.service": service, "migrate.service": job(0, f"{FAULT}; {MIGRATION}", fleet=[here]),
                 "report.service": job(0, fleet=[waits, here])}
        files = {name: text.replace("VERSION=0", "VERSION={{V}}").replace("echo %N 0", "echo %N $$VERSION") for name, text in units.items()}
        self.apply({**files, "fleet.set": "site\nV=1\nDeploy=V\n", "report.timer": "[Timer]\nOnCalendar=2100-01-01\n"}, "--var=V=1", "--healthy-for=0")

    def assert_whole(self, version, migrations, n_webs=2, timeout_s=2):
        self.assert_alive(replicas(*[version] * n_webs) + replicas(version, version, name="worker"), timeout_s=timeout_s)
        self.desk.exec("systemctl", "start", "report.service").ok()
        self.assertEqual((self.runs_of("report")[-1], self.runs_of("migrate")), (version, migrations))

    @tiers.smoke
    def test_a_crash_after_the_migration(self):
        self.mark("bad-web-2")
        self.assertIn("migrated to 2", self.fleetctl("deploy", "--set=site", "V=2", code=1))
        self.assert_whole(1, [1, 2])
        before = self.processes()
        for command in ["deploy", "--set=site", "V=1"], ["apply", FOLDER], ["deploy", "--set=site", "--rollback"]:
            self.fleetctl(*command)
            self.assert_whole(1, [1, 2])
        self.assert_untouched(before)

        self.assertIn("migrated to 3", self.fleetctl("deploy", "--set=site", "V=3"))
        self.assertIn("unknown revision", self.fleetctl("deploy", "--set=site", "V=1", code=1))
        self.assert_whole(3, [1, 2, 3, 1])

    def test_a_stopped_migration_and_the_way_back(self):
        self.mark("slow")
        hung = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: ("migrate", 2) in self.starts(), 30)
        self.fleetctl("stop", "migrate")
        self.assertEqual(hung.wait(), 1)
        self.unmark("slow")
        self.fleetctl("deploy", "--set=site", "V=3")
        self.assert_whole(3, [1, 2, 3])
        self.fleetctl("deploy", "--set=site", "--rollback")
        self.fleetctl("apply", FOLDER)
        self.assert_whole(1, [1, 2, 3])

    def test_scale_and_failover_after_a_failed_migration(self):
        self.mark("bad-migrate-2")
        self.fleetctl("deploy", "--set=site", "V=2", code=1)
        self.unmark("bad-migrate-2")
        self.fleetctl("scale", "web@.service=3")
        other = self.machines[1]
        self.assertTrue(self.processes([other]))
        other.power_off()
        self.addCleanup(other.power_on)
        self.assert_whole(1, [1, 2], n_webs=3, timeout_s=60)
