# SPDX-License-Identifier: Apache-2.0
"""WaitFor= with real leases. The simulator has the other cases (tests/sim/test-wait-for.c)."""

from harness import TTL_S, ClusterTest, service, wait_for
from updates import FOLDER, UpdateTest, server


class WaitFor(ClusterTest):
    n_machines = 2
    store_apart = True
    ttl_s = TTL_S

    def test_a_unit_waits_for_another_machine_also_after_a_power_cut(self):
        first, second = self.machines
        web = service("/bin/sleep infinity", fleet_lines=[f"MachineID={second.id}", "WaitFor=db.service"])
        refused = self.cluster.start({"web.service": web})
        self.assertEqual(refused.rc, 1)
        self.assertIn("waits for db.service (WaitFor=), which does not exist", refused.err)

        self.cluster.start({"db.service": service("/bin/sleep infinity", fleet_lines=[f"MachineID={first.id}"])}).ok()
        wait_for(lambda: self.cluster.record("started/web.service"), 60, "its first start is recorded")
        self.assertTrue(second.is_active("web.service"))

        first.power_off()
        second.power_off()
        second.power_on()
        wait_for(lambda: "which no machine reports" in str(self.cluster.record(f"state/{second.id}/web.service")), 60, "it waits")
        self.assertFalse(second.is_active("web.service"))
        first.power_on()
        wait_for(lambda: second.is_active("web.service"), 60, "it follows")

        # The state of db.service is now older than this machine's boot, so only its lease vouches for it.
        second.power_off()
        second.power_on()
        wait_for(lambda: second.is_active("web.service"), 60, "it believes the old state")


class BehindAWaitingUnit(UpdateTest):
    """proxy waits for a db that does not exist, so systemd would not start web, which is ordered after it."""

    WAITS = ["WaitFor=db.service"]

    def await_reason(self, unit):
        wait_for(lambda: "for db.service (WaitFor=)" in self.desk.fleetctl("why", "-n", "0", unit).out, what=f"{unit} waits")

    def begin_proxy(self, *lines):
        self.cluster.put_unit("proxy.service", server(1, unit=lines, fleet=self.WAITS))
        self.fleetctl("start", "--no-block", "proxy.service")
        self.await_reason("proxy")

    def test_an_update_keeps_the_process_until_the_wait_is_over(self):
        self.deploy({"web.service": server(1)})
        before = self.assert_alive([("web", 1)])
        files = {"proxy.service": server(1, fleet=self.WAITS), "web.service": server(2, unit=["Wants=proxy.service", "After=proxy.service"])}
        self.assertIn("web.service is still waiting", self.apply(files, code=1))
        self.desk.exec("systemctl", "restart", "fleet").ok()
        self.assertIn("db.service", self.fleetctl("start", "web", code=1))
        self.assertEqual(self.processes(), before)
        self.cluster.start({"db.service": server(1)}).ok()
        self.assert_alive([("db", 1), ("proxy", 1), ("web", 2)], timeout_s=10)

    def test_each_way_to_come_after_it_keeps_the_process(self):
        self.deploy({"web.service": server(1)})
        before = self.assert_alive([("web", 1)])
        self.begin_proxy("Before=web.service")
        self.cluster.put_unit("middle.service", server(1, unit=["Wants=proxy.service", "After=proxy.service"]))
        self.cluster.put_unit("all.target", "[Unit]\nWants=proxy.service\n")
        self.fleetctl("load", "middle.service", "all.target")
        for lines in ["Requires=proxy.service"], ["Wants=middle.service", "After=middle.service"], ["Wants=all.target", "After=all.target"]:
            self.put_folder({"web.service": server(2, unit=lines)})
            self.assertIn("db.service", self.fleetctl("start", "--replace", f"{FOLDER}/web.service", code=1))
            self.assertEqual(self.processes(), before)
            self.apply({"web.service": server(1)})
            self.assertEqual(self.processes(), before)

    def test_a_restart_waits_only_if_something_pulls_the_unit_in(self):
        self.deploy({"web.service": server(1, unit=["After=proxy.service"])})
        self.begin_proxy()
        self.fleetctl("restart", "web")
        before = self.assert_alive([("web", 1)])
        self.desk.exec("systemctl", "start", "--no-block", "proxy").ok()
        self.fleetctl("restart", "--no-block", "web")
        self.await_reason("web")
        self.assertEqual(self.processes(), before)
        self.fleetctl("stop", "proxy")
        wait_for(lambda: self.assert_alive([("web", 1)]) != before)

    def test_other_units_are_updated_meanwhile(self):
        def files(version):
            return {"base.service": server(version), "user.service": server(version, unit=["Requires=base.service", "After=base.service"]),
                    "api.socket": f"[Socket]\nListenStream=80{version}0\n", "api.service": server(1)}

        self.deploy(files(1))
        self.begin_proxy()
        self.deploy(files(2))
        self.assert_alive([("base", 2), ("user", 2)])

    def test_a_socket_keeps_its_service_and_starts_no_destroyed_unit(self):
        self.deploy({"web.socket": "[Socket]\nListenStream=8000\n", "web.service": server(1, unit=["Wants=proxy.service", "After=proxy.service"])})
        self.fleetctl("start", "web.service")
        before = self.assert_alive([("web", 1)])
        self.begin_proxy()
        self.fleetctl("restart", "--no-block", "web.socket")
        self.await_reason("web.socket")
        self.assertEqual(self.processes(), before)
        self.fleetctl("destroy", "proxy")
        wait_for(lambda: self.assert_alive([("web", 1)]) != before)
        self.assertEqual(self.runs_of("proxy"), [])
