# SPDX-License-Identifier: Apache-2.0
"""fleetctl scale, beside a folder that leaves the number to it."""

from harness import ClusterTest, service


class Scaling(ClusterTest):
    n_machines = 2

    def test_scaled_instances_run_and_follow_their_folder(self):
        names = [f"web@{i}.service" for i in (1, 2, 3)]
        apply = ["apply", "--set=site", "--prune", "--healthy-for=0", "."]
        self.cluster.put_unit("web@.service", service())
        self.cluster.fleetctl(*apply).ok()
        self.cluster.fleetctl("scale", "--healthy-for=0", "web@.service=3").ok()
        before = self.assert_each_active_once(names)

        self.cluster.put_unit("web@.service", service("/bin/sleep 1000"))
        self.cluster.fleetctl(*apply).ok()
        after = self.assert_each_active_once(names)
        self.assertFalse([name for name in names if before[name] == after[name]])

        self.cluster.fleetctl("scale", "web@.service=1").ok()
        running = [item for machine in self.machines for item in machine.active_services(names).items()]
        self.assertEqual(running, [(names[0], after[names[0]][1])])
