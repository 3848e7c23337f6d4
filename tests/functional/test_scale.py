# SPDX-License-Identifier: Apache-2.0
"""fleetctl scale, beside a folder that leaves the number to it; and the memory of what it starts, in lists."""

from harness import ClusterTest, service, wait_for


class Scaling(ClusterTest):
    n_machines = 2
    options = {"m1": ["metadata=memory=1000"], "m2": ["metadata=memory=1000"]}

    def test_scaled_instances_run_and_follow_their_folder(self):
        names = [f"web@{i}.service" for i in (1, 2, 3)]
        apply = ["apply", "--set=site", "--prune", "--healthy-for=0", "site"]
        template = self.machines[0].root / "root/units/site/web@.service"
        template.parent.mkdir(parents=True, exist_ok=True)
        template.write_text(service())
        self.cluster.fleetctl(*apply).ok()
        self.cluster.fleetctl("scale", "--healthy-for=0", "web@.service=3").ok()
        before = self.assert_each_active_once(names)

        template.write_text(service("/bin/sleep 1000"))
        self.cluster.fleetctl(*apply).ok()
        after = self.assert_each_active_once(names)
        self.assertFalse([name for name in names if before[name] == after[name]])

        self.cluster.fleetctl("scale", "web@.service=1").ok()
        running = [item for machine in self.machines for item in machine.active_services(names).items()]
        self.assertEqual(running, [(names[0], after[names[0]][1])])

    def table(self, command, fields):
        return [line.split() for line in self.cluster.fleetctl(command, "--no-legend", f"--fields={fields}").ok().splitlines()]

    def test_what_lists_show_of_memory(self):
        # dd fills its buffer, and then waits for a reader.
        fat = "/bin/sh -c 'dd if=/dev/zero bs=40M count=1 | sleep infinity'"
        self.cluster.put_unit("fat@.service", service(fat, service_lines=["User=nobody"], fleet_lines=["Memory=600M"]))
        self.cluster.fleetctl("submit", "fat@.service").ok()
        self.cluster.fleetctl("scale", "--healthy-for=0", "fat@=2").ok()
        self.cluster.start({"memory.service": service(fleet_lines=["Global=true", "Memory=10M"])}).ok()

        wait_for(lambda: [(int(used[:-1]) // 40, reserved) for used, reserved in self.table("list-units", "used,reserved")]
                 == [(1, "600M")] * 2 + [(0, "10M")] * 2, what="each instance uses 40 to 80 MiB")
        self.assertEqual(self.table("list-unit-files", "reserved"), [["-"], ["600M"], ["600M"], ["20M"]])
        machines = self.table("list-machines", "memory,reserved,used")
        self.assertEqual([(memory, reserved, int(used[:-1]) > 40) for memory, reserved, used in machines], [("1000M", "610M", True)] * 2)
