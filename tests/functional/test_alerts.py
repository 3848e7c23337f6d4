# SPDX-License-Identifier: Apache-2.0
"""units/monitor, and the metrics of services, in a cluster that grows. tests/soak/test_every_alert.py has every kind of problem."""

import prometheus
import tiers
from alerts import TOKEN, AlertsTest
from harness import TTL_S, service, wait_for


class Alerts(AlertsTest):
    n_machines = 1
    ttl_s = TTL_S

    def copies(self):
        """The wanted and healthy copies of the database, from all machines."""
        pages = [prometheus.parse(one.exec("curl", "-sS", f"http://{one.address}:9680/metrics").ok()) for one in self.cluster.running()]
        return [page[f"fleet_service_{word}_copies"].value(service="db.service", set="shop")
                for word in ("wanted", "healthy") for page in pages if f"fleet_service_{word}_copies" in page]

    @tiers.sanitized
    def test_a_lost_database_and_a_lost_store_are_reported(self):
        m1 = self.machines[0]
        self.begin()
        self.check_one_machine()

        m1.exec("sh", "-c", f"echo metrics_listen={m1.address}:9680 >>/etc/fleet/fleet.conf; systemctl restart fleet").ok()
        m2 = self.cluster.add_machine("m2", "10.77.1.12")
        wait_for(lambda: len({machine.name for machine in self.monitors()}) == 2, 60, "the monitors have parted")
        self.apply_set({"db.service": service(fleet_lines=[f"MachineID={m2.id}"])}).ok()
        wait_for(lambda: self.copies() == [1, 1])
        if not m1.daemon_is_sanitized():
            self.assertLess(self.anonymous_kb(), 1500)

        lost = f"machine/{m2.id}", "service/db.service"
        m2.power_off()
        database = self.expect("firing", *lost)["service/db.service"]
        self.assertEqual((database["set"], database["what"]), ("shop", "no copy is healthy: it waits for machine m2, which is not there"))
        self.assertIn("fleetctl why 'db.service'", database["remedy"])
        self.assertEqual(self.copies(), [1, 0])
        m2.power_on()
        self.expect("resolved", *lost)

        wait_for(lambda: len({machine.name for machine in self.monitors()}) == 2, 60, "the monitors have parted again")
        m1.power_off()
        self.expect("firing", "no-store/")
        m1.power_on()
        self.expect("resolved", "no-store/", at_most=2)

    def check_one_machine(self):
        """The receiver fails at first."""
        m1 = self.machines[0]
        (self.receiver.root / "run/refuse").touch()
        self.cluster.start({"web.service": service()}).ok()
        m1.exec("systemctl", "kill", "--signal=KILL", "web.service").ok()
        wait_for(lambda: len(self.requests(status=500)) >= 2, 30)
        (self.receiver.root / "run/refuse").unlink()
        self.expect("firing", "service/web.service")
        m1.fleetctl("start", "web.service").ok()
        self.expect("resolved", "service/web.service")

        m1.exec("touch", "/run/crash").ok()
        self.cluster.start({"loop.service": service("sh -c 'sleep 2; test ! -e /run/crash && exec sleep infinity'",
                                                    service_lines=["Restart=always", "StartLimitInterval=0"])}).ok()
        self.assertIn("exited with status 1", self.expect("firing", "service/loop.service")["service/loop.service"]["what"])
        m1.exec("rm", "/run/crash").ok()
        self.expect("resolved", "service/loop.service")

        journal = m1.journal("monitor@*")
        self.assertIn("The URL of alert-url answers with status 500", journal)
        self.assertNotIn(TOKEN, journal + m1.fleetctl("cat", "monitor@1.service").ok() + m1.exec("systemctl", "show", "monitor@1.service").ok())
        self.assertEqual(m1.api("PUT", "/fleet/v1/monitor", {"serial": 1}).status, 409)
