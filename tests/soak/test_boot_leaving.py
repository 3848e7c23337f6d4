# SPDX-License-Identifier: Apache-2.0
"""What a shutdown, a stop and a removal leave of the schedule on disk. Run it with `tests/functional/run --tests tests/soak`."""

import test_boot
from harness import TTL_S, service, wait_for
from joined import JoinedTest
from test_boot import PINNED, STARTED, copy_of, wait_kept


class Leaving(JoinedTest):
    n_machines = 2
    options = test_boot.Boot.options
    ttl_s = TTL_S

    def test_only_a_shutdown_keeps_the_schedule(self) -> None:
        m1, m2 = self.machines
        m1.fleetctl("drain", m1.id).ok()
        self.cluster.start({"all.service": STARTED["all.service"], "pinned.service": service(fleet_lines=[PINNED]), "free.service": service()}).ok()
        m1.fleetctl("undrain", m1.id).ok()
        wait_kept(m2, "schedule/free.service")

        m2.exec("systemctl", "--no-block", "poweroff")
        wait_for(lambda: not m2.is_on(), 30, "the machine is off")
        m1.pause()
        m2.power_on()
        wait_for(lambda: m2.is_active("all.service") and m2.is_active("pinned.service"), 20, "the units run")
        self.assertNotIn("free.service", m2.unit_files())
        m1.resume()
        self.cluster.wait_for_machines([m1, m2])

        m2.exec("systemctl", "stop", "fleet.service").ok()
        self.assertEqual(copy_of(m2), b"")
        m2.exec("systemctl", "start", "fleet.service").ok()
        wait_kept(m2, "schedule/pinned.service")

        m1.fleetctl("remove", "--force", m2.id).ok()
        self.machines.remove(m2)
        wait_for(lambda: not copy_of(m2), what="the schedule on disk is gone")
