# SPDX-License-Identifier: Apache-2.0
"""The rpms of `scripts/package rpm`, installed by Debian's rpm, are upgraded and removed as the Debian packages are.
Run: tests/functional/run --tests tests/soak test_rpm"""

import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "packages"))
from fresh import UNITS, FreshTest, sh  # noqa: E402
from harness import TOP, Cluster, keep_journals_if_failed, wait_for  # noqa: E402

RPM = "rpm --dbpath /var/lib/fleet-test-rpm --nodeps"  # rpm knows none of Debian's packages
WARNING = "this machine serves the store"


class Rpm(FreshTest):
    def copy_packages(self):
        packages = sorted((TOP / "build/packages").glob("*.rpm"))
        self.assertEqual(len(packages), 3, "run: scripts/package rpm")
        subprocess.run(["rpmlint", "--config", TOP / "packaging/rpm/rpmlint.toml", *packages], check=True)
        for machine in self.cluster.machines:
            for path in packages:
                if "selinux" not in path.name:
                    shutil.copy(path, machine.root / "tmp")

    def test_from_installation_to_removal(self):
        self.cluster = Cluster(None, 2, n_etcd=0, configured=False)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        store, other = machines = self.cluster.machines
        self.copy_packages()
        for machine in machines:
            sh(machine, f"{RPM} -i /tmp/*.rpm")
            self.assertEqual(machine.show("fleet.service", "ActiveState", "UnitFileState"), ["inactive", "disabled"])
        self.form_cluster()
        self.start_units()

        before = self.processes()
        for machine in machines:
            daemon = machine.daemon_pid()
            sh(machine, f"{RPM} --reinstall /tmp/*.rpm")  # runs the scriptlets as an upgrade does
            self.assertNotIn(machine.daemon_pid(), (0, daemon))
            self.cluster.wait_for_machines(machines)
        self.cluster.wait_still()
        self.assertEqual(self.processes(), before)

        self.assertNotIn(WARNING, sh(other, f"{RPM} -e fleet fleet-client"))
        self.assertEqual(other.active_services([*UNITS, "fleet.service"]), {})
        self.assertEqual(sh(other, "find /etc/systemd /usr/bin /usr/sbin /usr/lib64 /usr/lib/systemd /usr/lib/firewalld -name 'fleet*'"), "")
        wait_for(lambda: len(store.active_services(UNITS)) == len(UNITS), what="all units run on the last machine")

        self.assertIn(WARNING, sh(store, f"{RPM} -e fleet"))
        sh(store, f"{RPM} -i /tmp/fleet-[0-9]*.rpm; systemctl enable --now fleet")
        self.cluster.wait_active(*UNITS, timeout_s=30)
