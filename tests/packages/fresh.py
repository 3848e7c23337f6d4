# SPDX-License-Identifier: Apache-2.0
"""Machines that have neither fleet nor its libraries, for the tests of what scripts/package makes:

    LAB_RELEASE=trixie tests/functional/run --tests tests/packages --root build/packages
"""

import os
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, ClusterTest, keep_journals_if_failed, service

# Debian's base system itself needs OpenSSL and SQLite.
LIBRARIES = ("libevent-", "libjansson", "libnghttp2", "libprotobuf-c", "libyaml", "libcurl", "curl")
INSTALL = "apt-get install -y --reinstall --no-install-recommends"
UNITS = ("one.service", "two.service", "only.service")


class FreshTest(unittest.TestCase):
    def boot(self, n_machines, pattern):
        """Return new machines with the files that match in /tmp."""
        self.assertTrue(os.environ.get("LAB_RELEASE"), "set LAB_RELEASE: a copy of this host is no fresh machine")
        self.cluster = Cluster(None, n_machines, n_etcd=0, configured=False)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)

        def prepare(machine):
            installed = sh(machine, "dpkg-query -W -f '${Package} '").split()
            machine.exec("dpkg", "--purge", *(name for name in installed if name.startswith(LIBRARIES))).ok()
            for path in ClusterTest.install_root.glob(pattern):
                shutil.copy(path, machine.root / "tmp")

        on_each(self.cluster.machines, prepare)
        return self.cluster.machines

    def form_cluster(self):
        """By hand: a line on each machine. The first one has the store, which is open."""
        first = self.cluster.machines[0]
        self.cluster.lab.call("serve", first.name).ok()  # for etcdctl
        for machine in self.cluster.machines:
            line = f"store_listen={first.address}:2379" if machine is first else f"etcd_servers=http://{first.address}:2379"
            sh(machine, f"mkdir -p /etc/fleet && echo {line} >/etc/fleet/fleet.conf && systemctl enable --now fleet")
        self.cluster.wait_for_machines(self.cluster.machines)

    def start_units(self):
        """Start UNITS, of which the last is Exclusive. Every machine gets one at least."""
        exclusive = service(service_lines=["TimeoutStopSec=1"], fleet_lines=["Exclusive=true"])
        self.cluster.start(dict(zip(UNITS, (service(), service(install=True), exclusive)))).ok()
        self.assertTrue(all(self.processes().values()))

    def processes(self):
        """Return the main processes of the units and of the guard, by machine."""
        return {machine: machine.active_services([*UNITS, "fleet-guard.service"]) for machine in self.cluster.machines}


def on_each(machines, action):
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(action, machines))


def sh(machine, script):
    """Return all that a script prints. It must succeed, and cannot ask: it has no input."""
    return machine.exec("sh", "-ec", f"exec 2>&1; {script}", timeout_s=180).ok()
