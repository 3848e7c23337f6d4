# SPDX-License-Identifier: Apache-2.0
"""A cluster may still have the keepalived example of 2.3.0 stored. With a prefix length in ADDRESS, its stop would take the machine off the
network, which units/old-address.conf prevents. It needs git's history. Run: tests/functional/run --tests tests/soak test_stored_address"""

import subprocess

from harness import TOP, ClusterTest, wait_for

STORED_EXAMPLE = "73efdd36:units/examples/address"
EXAMPLE = "/usr/share/doc/fleet/examples/address"


class StoredAddress(ClusterTest):
    n_machines = 1
    ttl_s = 15

    def test_the_machine_keeps_its_own_address(self):
        [machine] = self.machines
        (copy := machine.root / "root/stored").mkdir()
        subprocess.run(["tar", "-xC", copy], input=subprocess.check_output(["git", "-C", TOP, "archive", STORED_EXAMPLE]), check=True)
        for command in ["stop", "address.service"], ["apply", "--var", "ADDRESS=10.77.9.9/16", EXAMPLE]:
            machine.fleetctl("apply", "--var", "ADDRESS=10.77.9.9/16", "/root/stored").ok()
            former = machine.main_pid("address.service")
            machine.fleetctl(*command).ok()
            wait_for(lambda: machine.main_pid("address.service") != former, what="the stored version has stopped")
            self.assertIn(machine.address + "/", machine.exec("ip", "-o", "address").ok())
            machine.fleetctl("destroy", "address.service").ok()
            wait_for(lambda: not machine.unit_files(), what="it is gone")
