# SPDX-License-Identifier: Apache-2.0
"""Boots with a full disk, and with an empty fleet.conf. Run: tests/functional/run --tests tests/soak test_boot_damaged"""

from harness import PREFIX, TTL_S, service, wait_for
from joined import JoinedTest, join_arguments
from test_boot import wait_kept

STATE = "/var/lib/fleet"
FILL = f"""[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'cp -a {STATE} /root/state; mount -t tmpfs -o size=12m,mode=700 small {STATE}; cp -a /root/state/. {STATE}'
ExecStart=-dd if=/dev/zero of={STATE}/filler bs=4k
"""


class FullStore(JoinedTest):
    n_machines = 2
    ttl_s = 5

    def test_units_start_although_the_store_is_full(self):
        m1, m2 = self.machines
        self.cluster.start({"a.service": service(fleet_lines=["Global=true"])}).ok()
        for machine in m1, m2:
            wait_kept(machine, "schedule/a.service")
        (m1.root / "etc/systemd/system/fleet.service.d").mkdir(exist_ok=True)
        (m1.root / "etc/systemd/system/fleet.service.d/fill.conf").write_text("[Unit]\nWants=fill.service\nAfter=fill.service\n")
        (m1.root / "etc/systemd/system/fill.service").write_text(FILL)
        for machine in m1, m2:
            machine.power_off()
        for machine in m1, m2:
            machine.power_on()
        wait_for(lambda: m1.is_active("a.service") and m2.is_active("a.service"), 60, "the units run")
        self.assertIn("The store is full: starting 1 of 1 units", m2.journal())

        pid = m2.main_pid("a.service")
        m1.exec("rm", f"{STATE}/filler").ok()
        self.cluster.wait_for_machines([m1, m2])
        self.assertEqual(m2.main_pid("a.service"), pid)


class EmptyConfiguration(JoinedTest):
    n_machines = 2
    ttl_s = TTL_S

    def test_an_empty_configuration_is_no_lost_store(self):
        m1, m2 = self.machines
        m1.exec("fleetd", "backup").ok()
        self.addCleanup(self.cluster.etcdctl, "del", PREFIX + "cluster")
        wait_for(lambda: list((m2.root / STATE[1:]).glob("backups/*.backup")), 120, "m2 has a copy of the backup")
        m2.exec("sh", "-c", ": >/etc/fleet/fleet.conf; systemctl restart fleet")
        wait_for(lambda: "its fleet.conf no longer names the store" in m2.fleetctl("doctor").out, 30, "doctor names the cause")
        m2.exec("fleetd", "join", *join_arguments(m1.fleetctl("create-token").ok()), timeout_s=120).ok()
        self.cluster.wait_for_machines([m1, m2])
