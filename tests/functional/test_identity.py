# SPDX-License-Identifier: Apache-2.0
"""The identity of a machine: copied machines, changed machine IDs, another cluster, another address."""

import re

from harness import Cluster, ClusterTest, let_pass, service, wait_for

TTL_S = 12  # long enough for a daemon to restart within it, even on a busy host
EXCLUSIVE = service(fleet_lines=["Exclusive=true"])


class Identity(ClusterTest):
    ttl_s = 3

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cls.install_root, 3, ttl_s=TTL_S)

    def setUp(self):
        super().setUp()
        self.machine = self.machines[1]
        self.own = self.machine.id

    def become(self, identity):
        """Give the machine another ID, which its daemon uses from the next start."""
        self.machine.end_daemon()
        self.machine.exec("sh", "-c", f"echo {identity} >/etc/machine-id").ok()

    def units_here(self, units):
        return {name: self.machine.main_pid(name) for name in units if self.machine.is_active(name)}

    def return_to_own_id(self):
        self.become(self.own)
        self.machine.begin_daemon()
        self.cluster.wait_for_machines(self.machines, 4 * TTL_S)

    def test_a_new_machine_id_keeps_every_process(self):
        units = {f"u{i}.service": service() for i in range(6)}
        self.cluster.start(units | {f"x{i}.service": EXCLUSIVE for i in range(3)}).ok()
        pids = self.units_here(units)
        self.assertTrue(pids)
        self.addCleanup(self.return_to_own_id)
        self.become("5" * 32)
        self.machine.begin_daemon()
        wait_for(lambda: sorted(self.cluster.machine_ids()) == sorted(m.id for m in self.machines), TTL_S, "the old ID is gone")
        self.assertNotIn(self.own, self.cluster.machine_ids())
        self.cluster.wait_active(*units, *(f"x{i}.service" for i in range(3)))
        self.assertEqual(self.units_here(units), pids)
        for i in range(3):
            self.assert_active_once(f"x{i}.service")
        self.assertEqual({state["machineID"] for state in self.cluster.states()}, {m.id for m in self.machines})

    def test_a_machine_that_goes_to_another_cluster_leaves_this_one(self):
        units = {f"u{i}.service": service() for i in range(6)}
        self.cluster.start(units).ok()
        self.addCleanup(self.cluster.wait_for_machines, self.machines)
        self.addCleanup(self.machine.configure, ttl_s=TTL_S)
        self.machine.configure("etcd_key_prefix=/staging/", ttl_s=TTL_S)
        wait_for(lambda: self.machine.id not in self.cluster.machine_ids(), 2 * TTL_S, "it is gone here")
        wait_for(lambda: not self.units_here(units), 10, "it runs nothing of this cluster")
        self.cluster.wait_active(*units)

    def test_a_copy_with_the_same_name_and_address_stays_out(self):
        """Like machines behind NAT: all made from one image, and all with the address 10.0.2.15."""
        first, clone = self.machines[0], self.machine
        units = {f"u{i}.service": service() for i in range(3)} | {"x.service": EXCLUSIVE}
        self.machine.exec("systemctl", "stop", "fleet.socket", "fleet.service").ok()
        self.cluster.start(units).ok()
        before = {name: first.main_pid(name) for name in units if first.is_active(name)}
        self.addCleanup(self.cluster.wait_for_machines, self.machines, 4 * TTL_S)
        self.addCleanup(self.machine.configure, ttl_s=TTL_S)
        self.addCleanup(self.machine.exec, "sh", "-c", f"echo {self.own} >/etc/machine-id; hostname {self.machine.name}")
        clone.exec("sh", "-c", f"echo {first.id} | tee /etc/machine-id >/var/lib/dbus/machine-id; hostname {first.name}").ok()
        clone.configure(f"public_ip={first.address}", ttl_s=TTL_S)
        said = wait_for(lambda: re.search(r"Another machine, .*an ID of its own: (.*), and reboot", clone.journal()), 10, "it says so")
        let_pass(TTL_S)
        self.assertFalse([name for name in units if clone.is_active(name)])
        self.assertEqual({name: first.main_pid(name) for name in units if first.is_active(name)}, before)

        clone.exec("sh", "-c", said.group(1)).ok()
        self.assertNotIn(clone.exec("cat", "/etc/machine-id").ok().strip(), (first.id, self.own))

    def test_the_lease_of_the_version_before(self):
        """An old version's file contains only the lease's number: the machine continues with that lease, and no unit is affected."""
        self.cluster.start({"a.service": service(), "x.service": EXCLUSIVE}).ok()
        pids = {name: [m.main_pid(name) for m in self.machines] for name in ("a.service", "x.service")}
        for machine in self.machines:
            machine.end_daemon()
            lease = machine.exec("sh", "-c", "head -n 1 /run/fleet/lease | tee /run/fleet/l; mv /run/fleet/l /run/fleet/lease").ok()
            machine.begin_daemon()
            wait_for(lambda m=machine: m.api("GET", "/fleet/v1/machines").status == 200, 10, "it is a member again")
            self.assertEqual(machine.exec("head", "-n", "1", "/run/fleet/lease").ok(), lease)
        self.assertEqual({name: [m.main_pid(name) for m in self.machines] for name in pids}, pids)
