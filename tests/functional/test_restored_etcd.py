# SPDX-License-Identifier: Apache-2.0
"""Local data after a restore of etcd, whose snapshot says nothing about having been restored."""

import tempfile

from harness import TTL_S, ClusterTest, let_pass, needs_etcd, service, wait_for

WAIT_S = 60
DOUBT = "newer data may be on another machine"


@needs_etcd("its snapshots")
class DataHasMoved(ClusterTest):
    options = {"m2": ["keep_schedule=true"]}
    ttl_s = TTL_S

    def put(self, name, *lines):
        self.cluster.put_unit(f"{name}.service", service(service_lines=["StateDirectory=%p", "ExecStartPre=sh -c 'echo %p %H >>/lab/starts'"],
                                                         fleet_lines=["Data=local", "HealthyFor=0", *lines]))

    def test_no_unit_starts_on_older_data_while_its_machine_is_away(self):
        m1, m2, m3 = self.machines
        m3_id = m3.id
        m1.fleetctl("drain", "m1", "m3").ok()
        for name in "db", "idle":
            self.put(name)
            m1.fleetctl("start", f"{name}.service").ok()
        m1.fleetctl("unload", "idle").ok()
        m1.fleetctl("undrain", "m1", "m3").ok()
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster.lab.call("etcd-snapshot", f"{folder}/snapshot").ok()
        for name in "db", "idle":
            self.put(name, f"MachineID={m3_id}")
            m1.fleetctl("start", "--replace", f"--leave-data={name}", f"{name}.service").ok()
        wait_for(lambda: (m2.root / "var/lib/fleet/data-records").read_text().count(" left ") == 2, WAIT_S)
        wait_for(lambda: (m3.root / "var/lib/fleet/data-records").read_text().count("{\"host") >= 2, WAIT_S)
        let_pass(self.cluster.ttl_s / 2)  # by now every machine knows etcd's revision from renewing its lease
        before = m1.exec("cat", "/lab/starts").ok()

        m3.power_off()
        self.cluster.lab.call("etcd-restore", f"{folder}/snapshot").ok()
        for machine in m1, m2:
            wait_for(lambda machine=machine: "etcd was emptied or restored" in machine.journal(), WAIT_S)
            machine.exec("systemctl", "restart", "fleet.service").ok()
        wait_for(lambda: DOUBT in m1.fleetctl("why", "-n", "0", "db").out and "m3 was lost" in m1.fleetctl("doctor").out, WAIT_S)
        self.assertIn(f"not back since the restore: m3 ({m3_id})", m1.fleetctl("start", "idle").err)

        # The schedule on disk does not start it either.
        wait_for(lambda: b'"unconfirmed":true' in (m2.root / "var/lib/fleet/schedule").read_bytes(), WAIT_S)
        self.cluster.members[0].stop()
        m2.power_off()
        m2.power_on()
        wait_for(lambda: m2.journal().count(DOUBT) > 0 and m2.is_active("fleet.service"), WAIT_S)
        self.cluster.members[0].start()
        self.cluster.wait_for_machines([m1, m2], WAIT_S)
        self.assertEqual(m1.exec("cat", "/lab/starts").ok(), before)

        m3.power_on()
        wait_for(lambda: m3.is_active("db.service"), WAIT_S)
        self.assertEqual(m1.exec("cat", "/lab/starts").ok(), before + "db m3\n")
