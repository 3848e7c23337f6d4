# SPDX-License-Identifier: Apache-2.0
"""A renamed unit gets its data, and has it alone, if the client or the cluster is of 2.3.0. Run it like test_upgrade.py."""

import os
import shutil
import unittest
from pathlib import Path

from harness import TOP, Cluster, ClusterTest, keep_journals_if_failed, service, wait_for

# Each start leaves its name in the data, and "twice" if another process has the folder.
DATABASE = service("/bin/sh -c 'cd %S/db; exec 9>lock; flock -n 9 || echo twice >>log; echo %N >>log; exec sleep infinity'",
                   service_lines=["StateDirectory=db"], fleet_lines=["Data=local"])


class Rename(unittest.TestCase):
    def test_a_rename_between_versions(self):
        roots = {"old": Path(os.environ.get("FLEET_BEFORE", TOP / "build/release-2.3.0/root")), "new": ClusterTest.install_root}
        cluster = Cluster(roots["old"], 2, ttl_s=15)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        admin = cluster.machines[0]
        for version, root in roots.items():
            shutil.copy(root / "usr/bin/fleetctl", admin.root / f"usr/local/bin/fleetctl-{version}")

        def apply(version, name, *flags):
            admin.exec("sh", "-ec", f"mkdir -p /root/app; cd /root/app; rm -f *.service; echo app >fleet.set; cat >{name}.service", stdin=DATABASE).ok()
            return admin.exec(f"fleetctl-{version}", "apply", "--healthy-for=0", *flags, "/root/app")

        def install(version):
            cluster.lab.call("install", roots[version]).ok()
            for machine in cluster.machines:
                machine.exec("sh", "-ec", "systemctl daemon-reload; systemctl restart fleet").ok()

        def assert_started(*names):
            wait_for(lambda: home.exec("cat", "/var/lib/db/log").out.split() == list(names), what=f"the data has seen {names}")

        apply("old", "a").ok()
        home = cluster.placed_on("a.service")
        cluster.start({"busy.service": service(fleet_lines=[f"MachineID={home.id}"])}).ok()
        self.assertIn("add --prune", apply("new", "b").err)
        apply("new", "b", "--prune=all").ok()
        assert_started("a", "b")

        install("new")
        wait_for(lambda: "state:db" in admin.fleetctl("data", "list").out, what="the data is recorded")

        result = apply("old", "c")
        self.assertEqual(result.rc, 1, result)
        self.assertIn("b.service uses that data", result.out + result.err)
        assert_started("a", "b")
        admin.exec("fleetctl-old", "unload", "b.service").ok()
        apply("old", "c", "--prune=all").ok()
        assert_started("a", "b", "c")

        # The record cannot tell whether 2.3.0 has moved the unit before it removed it.
        install("old")
        admin.exec("fleetctl-old", "destroy", "c.service").ok()
        wait_for(lambda: not home.is_active("c.service"), what="the old leader has removed it")
        install("new")
        admin.fleetctl("submit", "/root/app/c.service").ok()
        admin.exec("fleetctl-old", "start", "--no-block", "c.service").ok()
        wait_for(lambda: f"as in MachineID={home.id}" in admin.fleetctl("why", "c.service").out, what="the leader asks for the machine")
        assert_started("a", "b", "c")
        admin.put_unit("c.service", f"{DATABASE}[X-Fleet]\nMachineID={home.id}\n")
        admin.fleetctl("start", "--replace", "--healthy-for=0", "c.service").ok()
        assert_started("a", "b", "c", "c")
