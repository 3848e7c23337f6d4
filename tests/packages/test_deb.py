# SPDX-License-Identifier: Apache-2.0
"""The Debian packages, from the installation to the purge.

With FLEET_BEFORE=ROOT in the environment, the cluster runs what `DESTDIR=ROOT meson install` made of an earlier version before the
upgrade. By default the packages replace themselves, for which dpkg runs the same scripts.
"""

import os
import re

from fresh import INSTALL, UNITS, FreshTest, sh
from harness import wait_for

WARNING = "this machine serves the store"


class Deb(FreshTest):
    def test_from_installation_to_purge(self):
        store, *others = machines = self.boot(3, "*.deb")
        self.install_client(store)
        for machine in machines:
            self.install(machine)
        self.form_cluster()
        self.start_units()
        self.upgrade()
        self.check_examples(store)
        self.assertLessEqual(float(re.search(r"level for fleet.service: ([\d.]+)", sh(store, "systemd-analyze security fleet"))[1]), 2.1)

        for machine in others:
            self.assertNotIn(WARNING, self.remove(machine))
            self.assertNotIn(machine.id, self.cluster.machine_ids())
        wait_for(lambda: len(store.active_services(UNITS)) == len(UNITS), what="all units run on the last machine")

        self.assertIn(WARNING, self.remove(store))
        sh(store, f"{INSTALL} /tmp/fleet_*.deb; systemctl enable --now fleet")
        self.cluster.wait_active(*UNITS, timeout_s=30)

        sh(store, "apt-get purge -y fleet fleet-client")
        self.assertEqual(sh(store, "find /etc /usr /var/lib -name '*fleet*'"), "")

    def install_client(self, machine):
        sh(machine, f"{INSTALL} /tmp/fleet-client_*.deb; fleetctl version")
        self.assertNotIn("systemd", sh(machine, "dpkg-query -W -f '${Depends}' fleet-client; ldd /usr/bin/fleetctl"))

    def install(self, machine):
        sh(machine, f"{INSTALL} /tmp/fleet*.deb; test -s /etc/fleet/fleet.conf.sample")
        for unit in ("fleet.service", "fleet.socket"):
            self.assertEqual(machine.show(unit, "ActiveState", "UnitFileState"), ["inactive", "disabled"])
        if before := os.environ.get("FLEET_BEFORE"):
            sh(machine, "dpkg --purge fleet fleet-client")
            self.cluster.lab.call("install", before, machine.name).ok()
            sh(machine, "rm /usr/share/man/man?/fleet*")  # as docs/guides/install.md says

    def check_examples(self, machine):
        """Each example that the installed manual names by its path is there."""
        paths = sh(machine, "grep -rhoI '/usr/share/doc/fleet/examples/[a-z]*' /usr/share/doc/fleet* | sort -u").split()
        self.assertTrue(paths)
        sh(machine, f"ls -d {' '.join(paths)}")

    def upgrade(self):
        before = self.processes()
        for machine in self.cluster.machines:
            daemon = machine.daemon_pid()
            sh(machine, f"{INSTALL} /tmp/fleet*.deb")
            self.assertNotIn(machine.daemon_pid(), (0, daemon))
            sh(machine, "systemctl reload fleet")
            self.cluster.wait_for_machines(self.cluster.machines)
        self.cluster.wait_still()
        self.assertEqual(self.processes(), before)

    def remove(self, machine):
        """Return what apt printed."""
        printed = sh(machine, "apt-get remove -y fleet")
        self.assertEqual(machine.active_services([*UNITS, "fleet.service"]), {})
        self.assertFalse((machine.root / "run/fleet.sock").exists())
        return printed
