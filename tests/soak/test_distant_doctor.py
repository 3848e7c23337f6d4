# SPDX-License-Identifier: Apache-2.0
"""doctor reads megabytes over a slow network. Run: tests/functional/run --tests tests/soak test_distant_doctor"""

from doctor import beside_open_store
from harness import ClusterTest, service


class Distant(ClusterTest):
    n_machines = 1
    ttl_s = 15

    def test_doctor_keeps_the_connection(self):
        [machine] = self.cluster.machines
        machine.put_unit("a@.service", service())
        for first in range(0, 12000, 3000):
            machine.fleetctl("submit", *(f"a@{i}.service" for i in range(first, first + 3000)), timeout_s=120).ok()
        self.addCleanup(self.cluster.fleetctl, "destroy", "a@*", timeout_s=300)
        self.addCleanup(self.cluster.lab.call, "delay", "etcd-1", 0)
        self.cluster.lab.call("delay", "etcd-1", 400).ok()
        told = beside_open_store(machine.fleetctl("doctor", timeout_s=300))
        self.assertRegex(told.ok(), r"the store is slow(.|\n)*units +ok +1200\d units")
        self.assertRegex(told.err, r"Waiting: \d+ records read")
        self.assertNotIn("Lost etcd", machine.journal())
