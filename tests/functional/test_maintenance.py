# SPDX-License-Identifier: Apache-2.0
"""drain, undrain and reboot, on machines that really go down and come back."""

from harness import Cluster, ClusterTest, needs_etcd, service, wait_for


class MaintenanceTest(ClusterTest):
    ttl_s = 15

    def setUp(self):
        super().setUp()
        self.desk = self.machines[-1]
        self.boots = [machine.count_boots() for machine in self.machines]

    def fleetctl(self, line, code=0):
        done = self.desk.fleetctl("--request-timeout=15", *line.split(), timeout_s=90)
        self.assertEqual(done.rc, code, str(done))
        return done.out + done.err

    def assert_reboots(self, *counts):
        self.assertEqual(tuple(machine.count_boots() - before for machine, before in zip(self.machines, self.boots)), counts)

    def drained(self):
        rows = self.fleetctl("list-machines --fields=hostname,state").splitlines()
        return sorted(row.split()[0] for row in rows if row.endswith("drained"))


class Reboots(MaintenanceTest):
    store_apart = True
    options = {"m1": ["metadata=disk=ssd"]}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.cluster.machines[0].share_boot_id()  # m2 has to do without
        cls.cluster.configure(cls.cluster.machines[0])
        cls.cluster.wait_for_machines(cls.cluster.machines)

    def test_what_cannot_move_is_named(self):
        m1 = self.machines[0]
        self.fleetctl("drain m[23]")
        units = {"free.service": service(), "picky.service": service(fleet_lines=["MachineMetadata=disk=ssd"])}
        units["frail.service"] = service(service_lines=["ExecStartPre=/bin/test %H = m1"])
        self.cluster.start({**units, "pin.service": service(fleet_lines=[f"MachineID={m1.id}"]), "all.service": service(fleet_lines=["Global=true"])}).ok()
        self.fleetctl("undrain m2 m3")

        said = self.fleetctl("drain --wait m1", 1)
        for line in ("free.service moved from m1 to m", "picky.service stays on m1, since it fits nowhere else", "pin.service stays on m1"):
            self.assertIn(line, said)
        self.assertIsNot(self.assert_active_once("free.service"), m1)
        self.assertIn("is drained, but still has 3 units", self.desk.fleetctl("doctor").out)
        for line in ("free.service +moved to m.: m1 is drained", "frail.service +moved to m1: m. could not run it"):
            self.assertRegex(self.fleetctl("events --after=1"), line)
        self.assertRegex(self.fleetctl("top"), "m1 .*drained")

        self.assertIn("--force", self.fleetctl("reboot m1", 1))
        self.assert_reboots(0, 0, 0)
        self.assertIn("m1 is back, and stays drained", self.fleetctl("reboot --force --healthy-for=0 m1"))
        self.assertEqual(self.cluster.record(f"machine/{m1.id}")["bootID"], (m1.root / "run/boot-id").read_text().strip())
        self.assert_reboots(1, 0, 0)
        self.assertEqual(len(m1.active_services(["picky.service", "pin.service", "all.service"])), 3)
        self.assertEqual(self.drained(), ["m1"])
        self.fleetctl("undrain m1")

    def test_a_pinned_job_ends_its_run_before_the_reboot(self):
        m1 = self.machines[0]
        pinned = f"[X-Fleet]\nMachineID={m1.id}\n"
        run = "/bin/sh -c 'touch /var/lib/began; until test -e /run/go; do sleep 0.1; done; touch /var/lib/ended'"
        self.desk.put_unit("report.service", f"[Service]\nExecStart={run}\n{pinned}")
        self.desk.fleetctl("load", "report.service").ok()
        self.cluster.start({"report.timer": f"[Timer]\nOnActiveSec=1ms\nAccuracySec=1ms\n{pinned}"}).ok()
        wait_for((m1.root / "var/lib/began").exists, 20, "the run begins")

        self.assertIn("report.service has not ended its run", self.fleetctl("reboot --timeout=3 m1", 1))
        self.assert_reboots(0, 0, 0)
        (m1.root / "run/go").touch()
        self.fleetctl("reboot --healthy-for=0 m1")
        self.assert_reboots(1, 0, 0)
        self.assertTrue((m1.root / "var/lib/ended").exists())

    def test_a_unit_returns_from_where_its_condition_fails(self):
        self.fleetctl("drain m[23]")
        self.cluster.start({"choosy.service": "[Unit]\nConditionHost=m1\n" + service()}).ok()
        self.fleetctl("undrain m2 m3")
        self.assertRegex(self.fleetctl("drain --wait m1", 1), "choosy.service could not move .*Condition")
        self.assertIs(self.assert_active_once("choosy.service"), self.machines[0])
        self.fleetctl("undrain m1")

    def test_a_reboot_goes_on_where_it_stopped(self):
        m1, m2, _ = self.machines
        for machine in (m1, m2):
            (machine.root / "run/reboot-required").touch()
        m2.exec("systemctl", "mask", "--runtime", "reboot.target").ok()
        self.assertRegex(self.fleetctl("reboot --only-if-needed m*", 1), "rebooting m2: it refuses: .*masked")
        self.assert_reboots(1, 0, 0)

        # Its next reboot leaves it switched off.
        m2.exec("systemctl", "unmask", "--runtime", "reboot.target").ok()
        (m2.root / ".reboots").symlink_to("nowhere/at-all")
        self.assertIn("rebooting m2: it has not", self.fleetctl("reboot --only-if-needed --timeout=1 m*", 1))
        wait_for(lambda: not m2.is_on(), 20, "m2 is off")
        self.assertIn("rebooting m2: it has not come back", self.fleetctl("reboot --timeout=0.1 m*", 1))

        m2.power_on()
        (m1.root / "run/reboot-required").touch()
        self.assertIn("m3 is left out: it needs no reboot", self.fleetctl("reboot --only-if-needed m*"))
        self.assert_reboots(1, 1, 0)
        self.assertEqual(self.drained(), [])


@needs_etcd("it brings its own store, so once is enough")
class RebootOfTheStore(MaintenanceTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cls.install_root, 2, store="served", ttl_s=cls.ttl_s)

    def test_the_store_comes_last_and_only_by_name(self):
        self.assertIn("m1 is left out: it has the store", self.fleetctl("reboot *1"))
        self.assertIn("m2 reboots, and this command ends with it", self.desk.fleetctl("reboot", "m1", "m2").out)
        wait_for(lambda: self.desk.count_boots() == 2, 30, "m2 boots")
        self.cluster.wait_for_machines(self.machines)
        self.assert_reboots(0, 1)
        self.fleetctl("reboot m1 m2")
        self.assert_reboots(1, 1)
        self.assertEqual(self.drained(), [])
