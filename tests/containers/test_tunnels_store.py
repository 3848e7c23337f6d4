# SPDX-License-Identifier: Apache-2.0
"""The tunnels and the store, on clusters that `fleetd init` has set up."""

import json
import re
import unittest

from harness import ClusterTest, keep_journals_if_failed, wait_for
from joined import JoinedCluster, store_arguments
from tunnels import equip

SLOW_S = 180


def machines_of(machine):
    view = json.loads(machine.fleetctl("network", "-o", "json").ok())
    return view["stage"], {found["hostname"]: (found.get("number"), found.get("key")) for found in view["machines"]}


class TunnelsAndStore(unittest.TestCase):
    def begin(self, *init_options):
        cluster = JoinedCluster(ClusterTest.install_root, 2, ttl_s=15, init_options=init_options)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        for machine in cluster.machines:
            equip(machine)
        return cluster.machines

    def test_a_backup_from_before_the_network_does_not_turn_it_off(self):
        first, second = self.begin()
        path = re.search(r"Wrote /(\S+):", first.exec("fleetd", "backup", timeout_s=SLOW_S).ok())[1]
        wait_for((second.root / path).exists, 30, "a copy of the backup")
        first.fleetctl("network", "on").ok()
        before = machines_of(first)

        first.power_off()
        command = second.exec("fleetd", "restore", f"/{path}", timeout_s=SLOW_S).ok().split("run:")[1].split()[:3]
        wait_for(lambda: machines_of(second) == before, what="the network is as before")
        first.power_on()
        first.exec(*command, timeout_s=SLOW_S).ok()
        self.assertIn("2 machines", wait_for(lambda: first.fleetctl("network", "on").ok()))
        self.assertEqual(machines_of(first), before)

    def test_a_replicated_store_does_not_need_the_tunnel(self):
        first, second = self.begin("--replicated")
        first.fleetctl("network", "on").ok()
        second.exec("sh", "-ec", "systemctl mask --now fleet-net; ip link delete fleet0").ok()
        arguments = store_arguments(first.fleetctl("--request-timeout=30", "create-token", "--store").ok())
        self.assertIn("promoted the learner", second.exec("fleetd", "join", "--store", "--timeout=60s", *arguments, timeout_s=SLOW_S).ok())
        self.assertIn(first.address, wait_for(lambda: second.fleetctl("list-machines").ok()))
        self.assertNotIn("fleet0", second.exec("ip", "link").ok())
