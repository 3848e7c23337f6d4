# SPDX-License-Identifier: Apache-2.0
"""docs/guides/network.md, with images of busybox. tests/soak/compose-spread has the real programs, the entry, staging and a power cut."""

from growth import Growth, list_stand_ins
from tunnels import NetworkTest


class Growing(NetworkTest):
    n_machines = 3

    def test_an_imported_project_spreads_with_its_rows(self):
        for name, files, script in list_stand_ins():
            self.registry.push(name, files, script)
        self.machines[0].exec("fleetd", "secrets-key", "create").ok()
        key = self.machines[0].exec("fleetd", "secrets-key", "export").ok()
        for machine in self.machines[1:]:
            machine.exec("fleetd", "secrets-key", "import", stdin=key).ok()
        story = Growth(self.machines, patience_s=20)
        story.begin()
        story.spread()
        story.deploy()
        story.fleetctl("destroy", "shop-*").ok()
        story.fleetctl("secret", "remove", "shop.db-password").ok()
        story.fleetctl("network", "off").ok()
