# SPDX-License-Identifier: Apache-2.0
"""Memory= on real machines, and what it means for a drain."""

from harness import ClusterTest, service, wait_for


class Room(ClusterTest):
    n_machines = 2

    def set_memory(self, machine, mib):
        reply = self.cluster.api("PATCH", "/fleet/v1/machines", [{"op": "add", "path": f"/{machine.id}/metadata/memory", "value": str(mib)}])
        self.assertEqual(reply.status, 204)

    def test_a_large_service_keeps_off_a_small_machine(self):
        small, large = self.machines
        self.set_memory(small, 2048)
        self.set_memory(large, 10240)
        self.cluster.start({"big.service": service(fleet_lines=["Memory=8G"])}).ok()
        self.assert_active_once("big.service", large)

        drained = self.cluster.fleetctl("drain", "--wait", large.name)
        self.assertEqual(drained.rc, 1)
        self.assertIn("Memory=8G wanted, has 2G left of 2G", drained.out)
        self.set_memory(small, 8192)
        wait_for(lambda: small.is_active("big.service") and not large.is_active("big.service"), what="it moves once there is room")
        self.cluster.fleetctl("undrain", large.name).ok()
