# SPDX-License-Identifier: Apache-2.0
"""The machine with the store is lost, another restores the backup, and the first one returns. tests/soak/restores has the other ways."""

import re

import tiers
from harness import keep_journals_if_failed, service, wait_for
from joined import JoinedTest

WAIT_S = 30


@tiers.twice
class Restore(JoinedTest):
    ttl_s = 15
    options = {"m1": ["eviction_limit=1"]}  # then the restore gives m1 up, which spares the last seconds of the eviction pause

    def setUp(self):
        self.addCleanup(keep_journals_if_failed, self, self.cluster)  # the only test leaves no cluster to clear

    def start_on(self, machine, name, *fleet_lines):
        """The unit may run anywhere afterwards."""
        self.label(machine)
        self.cluster.start({name: service(service_lines=["TimeoutStopSec=1"], fleet_lines=["MachineMetadata=open=yes", *fleet_lines])}).ok()

    def label(self, *machines):
        """Units fit on these from now on."""
        patch = [{"op": "add", "path": f"/{machine.id}/metadata/open", "value": {"value": "yes"}} for machine in machines]
        self.assertEqual(self.machines[0].api("PATCH", "/fleet/v1/machines", patch).status, 204)

    def reason(self, machine, unit):
        return " ".join(state.get("why", "") for state in machine.api("GET", "/fleet/v1/state?order=machine").body["states"] if state["name"] == unit)

    @tiers.smoke
    def test_the_cluster_outlives_the_machine_with_its_store(self):
        first, second, third = self.machines
        self.start_on(first, "moved.service")
        self.start_on(first, "only.service", "Exclusive=true")
        self.cluster.start({"lost.service": service(fleet_lines=["MachineMetadata=open=yes"])}).ok()
        self.label(second, third)
        path = re.search(r"Wrote /(\S+):", first.exec("fleetd", "backup", timeout_s=180).ok())[1]
        wait_for((second.root / path).exists, WAIT_S, "a copy of this backup, not of an earlier automatic one")

        first.put_unit("moved.service", service(fleet_lines=[f"MachineID={third.id}"]))
        first.fleetctl("start", "--replace", "moved.service").ok()
        self.cluster.start({"later.service": service(fleet_lines=[f"MachineID={third.id}"])}).ok()
        kept = third.active_services(["moved.service", "later.service"])
        self.assertEqual(len(kept), 2)

        refusal = second.exec("fleetd", "restore")
        self.assertEqual((refusal.rc, refusal.out), (3, ""))
        self.assertIn("still answers", refusal.err)
        self.assertIn("never been restored", third.exec("fleetd", "follow", self.cluster.address).err)

        first.power_off()
        command = second.exec("fleetd", "restore", timeout_s=180).ok().split("run:")[1].split()[:3]
        self.assertEqual(command[:2], ["fleetd", "follow"])
        self.assertIn("Unchanged", second.exec("fleetd", "restore").ok())
        listed, certified = ((second.root / "var/lib/fleet/pki" / name).stat().st_ctime_ns for name in ("authorities", "machine.pem"))
        self.assertLessEqual(listed, certified, "a newer list counts as damaged if a second has ended between the two")
        third.exec(*command, timeout_s=180).ok()
        self.assertIn("Unchanged", third.exec(*command).ok())

        wait_for(lambda: "waits for m1 to follow" in self.reason(second, "only.service"), WAIT_S, "the Exclusive unit waits")
        wait_for(lambda: self.cluster.active_on("lost.service", second), WAIT_S, "the lost machine's unit runs")
        wait_for(lambda: "content differs" in self.reason(second, "moved.service"), WAIT_S, "the moved unit stays")
        wait_for(lambda: "restored store lacks it" in self.reason(second, "later.service"), WAIT_S, "the later unit differs")
        for finding in "machine m1 has not followed", "later.service.*lacks it":
            wait_for(lambda finding=finding: re.search(finding, second.fleetctl("doctor").out), WAIT_S, f"doctor says: {finding}")
        self.assertIn("later.service runs, but the restored store lacks it", second.fleetctl("--request-timeout=30", "export", "/root/out").err)
        for command_line in ["stop", "later"], ["unload", "later"], ["destroy", "later", "unknown"]:
            refusal = second.fleetctl(*command_line)
            self.assertEqual(refusal.rc, 1, refusal)
            self.assertIn("later.service keeps running on m3", refusal.err)

        first.power_on()
        wait_for(lambda: "the one here is closed" in first.journal(), WAIT_S, "the former store is closed")
        self.assertFalse(any(machine.is_active("only.service") for machine in self.machines))
        first.exec(*command, timeout_s=180).ok()
        units = ["moved.service", "only.service", "lost.service", "later.service"]
        wait_for(lambda: self.assert_each_active_once(units), WAIT_S, "each unit runs once")
        self.assertEqual(third.active_services(list(kept)), kept)
