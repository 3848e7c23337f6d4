# SPDX-License-Identifier: Apache-2.0
"""A running unit gets the check of its data at the upgrade, and still starts after a downgrade. Run it like test_upgrade.py."""

import os
import unittest

from harness import TOP, Cluster, ClusterTest, keep_journals_if_failed, service, wait_for


class DataUpgrade(unittest.TestCase):
    def test_the_check_arrives_without_a_restart(self):
        old = os.environ.get("FLEET_BEFORE", TOP / "build/release-2.3.0/root")
        cluster = Cluster(old, 1, ttl_s=15)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        machine = cluster.machines[0]

        def shell(script):
            return machine.exec("sh", "-ec", script).ok()

        lines = ["StateDirectory=db unused", "ExecStartPre=touch %S/db/rows", "Restart=always"]
        cluster.start({"db.service": service(service_lines=lines, fleet_lines=["Data=local"])}).ok()
        pid = machine.main_pid("db.service")
        cluster.lab.call("install", ClusterTest.install_root).ok()
        shell("systemctl daemon-reload; systemctl restart fleet")
        wait_for(lambda: shell("grep -r /var/lib/db /var/lib/fleet/data"), 30, "the folder is noted")
        self.assertEqual(machine.main_pid("db.service"), pid)

        shell("mv /var/lib/db /var/lib/away; systemctl kill db.service")
        wait_for(lambda: "/var/lib/db is missing" in machine.fleetctl("why", "db.service").out, what="the restart waits")
        shell("mv -T /var/lib/away /var/lib/db")
        wait_for(lambda: machine.is_active("db.service"), what="it runs again")

        cluster.lab.call("install", old).ok()
        shell("rm /usr/lib/fleet/fleet-data; systemctl daemon-reload; systemctl restart fleet; systemctl restart db.service")
        self.assertEqual(shell("systemctl list-units --failed --no-legend 'fleet-data*'"), "")
