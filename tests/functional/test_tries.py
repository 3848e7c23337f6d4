# SPDX-License-Identifier: Apache-2.0
"""TryElsewhere=true: a unit that systemd gives up is tried on another machine."""

from harness import ClusterTest, service, wait_for

PICKY = "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=3\n" + service(
    "/bin/sh -c 'until test -e /run/broken; do sleep 0.1; done; exit 1'", service_lines=["Restart=always"], fleet_lines=["TryElsewhere=true"])


class Tries(ClusterTest):
    n_machines = 2

    def test_a_unit_that_systemd_gives_up_moves(self):
        self.cluster.start({"picky.service": PICKY}).ok()
        first = self.cluster.placed_on("picky.service")
        second = next(machine for machine in self.machines if machine is not first)
        (first.root / "run/broken").touch()
        wait_for(lambda: second.is_active("picky.service"), 20, "it runs on the other machine")

        (second.root / "run/broken").touch()
        wait_for(lambda: "machineID" not in self.cluster.units()["picky.service"], 20, "no machine is left")
        self.assertIn(f"systemd gave it up on {first.name}, then {second.name}", self.cluster.fleetctl("list-unit-files", "--fields=why").ok())

        for machine in self.machines:
            (machine.root / "run/broken").unlink()
        self.cluster.fleetctl("start", "picky.service").ok()
        self.cluster.fleetctl("destroy", "picky.service").ok()
        self.assertIsNone(self.cluster.record("tries/picky.service"))
