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
        mount = "/bin/sh -c 'mkdir -p /disks/%N %S/%N; mountpoint -q %S/%N || mount --bind /disks/%N %S/%N; echo start >>%S/%N/starts'"
        mounter = service(service_lines=[f"ExecStartPre=+{mount}", "StateDirectory=%N"], fleet_lines=["Data=local"])
        cluster.start({"once.service": mounter, "twice.service": mounter}).ok()
        shell("systemctl restart twice.service")  # now its mount is older than its start
        pid = machine.main_pid("db.service")
        cluster.lab.call("install", ClusterTest.install_root).ok()
        shell("systemctl daemon-reload; systemctl restart fleet")
        wait_for(lambda: shell("grep -r /var/lib/db /var/lib/fleet/data"), 30, "the folder is noted")
        self.assertEqual(machine.main_pid("db.service"), pid)

        for name, n_starts in ("once", 2), ("twice", 3):
            wait_for(lambda: shell(f"grep -r /var/lib/{name} /var/lib/fleet/data"), 30, "the disk is noted")
            shell(f"umount /var/lib/{name}; timeout 20 systemctl restart {name}.service")
            self.assertEqual(shell(f"cat /disks/{name}/starts"), "start\n" * n_starts)

        shell("mv /var/lib/db /var/lib/away; systemctl kill db.service")
        wait_for(lambda: "/var/lib/db is missing" in machine.fleetctl("why", "db.service").out, what="the restart waits")
        shell("mv -T /var/lib/away /var/lib/db")
        wait_for(lambda: machine.is_active("db.service"), what="it runs again")

        cluster.lab.call("install", old).ok()
        shell("rm /usr/lib/fleet/fleet-data; systemctl daemon-reload; systemctl restart fleet; systemctl restart db.service once.service")
        self.assertEqual(shell("systemctl list-units --failed --no-legend 'fleet-data*'"), "")

    def test_only_a_unit_that_an_older_leader_has_pruned_again_is_in_doubt(self):
        old = os.environ.get("FLEET_BEFORE", TOP / "build/release-2.3.0/root")
        cluster = Cluster(ClusterTest.install_root, 2, ttl_s=15)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        m1, m2 = cluster.machines

        def apply(*names, home=None):
            lines = ["Data=local", f"MachineID={home.id}"] if home else ["Data=local"]
            files = {"web": service(), **dict.fromkeys(names, service(service_lines=["StateDirectory=%N"], fleet_lines=lines))}
            m1.exec("sh", "-ec", "rm -rf /root/site; mkdir /root/site").ok()
            for name, text in files.items():
                m1.exec("sh", "-c", f'printf %s "$0" >/root/site/{name}.service', text).ok()
            m1.fleetctl("apply", "--set=site", "--prune=all", "--healthy-for=0", "/root/site").ok()

        def install(root):
            cluster.lab.call("install", root).ok()
            for machine in m1, m2:
                machine.exec("sh", "-ec", "systemctl daemon-reload; systemctl restart fleet").ok()

        apply("moved", "kept", home=m1)
        apply()
        install(old)
        apply("moved", home=m2)
        apply()
        install(ClusterTest.install_root)
        apply("kept")
        m1.put_unit("moved.service", service(service_lines=["StateDirectory=%N"], fleet_lines=["Data=local"]))
        m1.fleetctl("start", "--no-block", "moved.service").ok()
        wait_for(lambda: m1.is_active("kept.service"), 30, "the other unit returns to its data")
        wait_for(lambda: "name the right machine" in m1.fleetctl("why", "moved.service").out, 30, "it waits")
        self.assertFalse(m1.is_active("moved.service"))
        m1.put_unit("moved.service", service(service_lines=["StateDirectory=%N"], fleet_lines=["Data=local", f"MachineID={m2.id}"]))
        m1.fleetctl("start", "--replace", "--healthy-for=0", "moved.service").ok()
        self.assertTrue(m2.is_active("moved.service"))
