# SPDX-License-Identifier: Apache-2.0
"""Updates of a proxy with several copies, each of which systemd restarts together with a copy of the app.

tests/sim/simulate-outages.c has many more sequences."""

from harness import wait_for
from test_deploy import DEPLOYABLE, versioned
from updates import SCRATCH, UpdateTest, job, server

GLOBAL = ["Global=true", "HealthyFor=1s"]
NEEDS_PROXY = ["Requires=proxy.service", "After=proxy.service", "StartLimitIntervalSec=0"]
NEEDS_DATABASE = f"ExecStartPre=/bin/test ! -e {SCRATCH}/down"
SLOW = f"ExecStartPre=/bin/sh -c 'while test -e {SCRATCH}/slow; do sleep 0.1; done'"
PROXY = versioned(server(0, unit=["StartLimitIntervalSec=0"], service=[f"ExecStartPre=/bin/sh -c 'echo $$VERSION >{SCRATCH}/protocol'"], fleet=GLOBAL))


class NeededServices(UpdateTest):
    n_machines = 2

    def last_pid(self, unit):
        return max(self.machines, key=lambda machine: machine.id).main_pid(unit)

    def test_an_app_that_works_only_with_its_own_proxy(self):
        app = server(0, unit=[*NEEDS_PROXY, "Requires=migrate.service", "After=migrate.service"],
                     service=[NEEDS_DATABASE, f"ExecStartPre=/bin/grep -qx ${{VERSION}} {SCRATCH}/protocol"], fleet=GLOBAL)
        migrate = job(0, unit=["Before=proxy.service", "StartLimitIntervalSec=0"], fleet=["Global=true"])
        self.apply({"fleet.set": DEPLOYABLE, "proxy.service": PROXY, "app.service": versioned(app), "migrate.service": versioned(migrate)}, "--var=V=1")
        pid = self.last_pid("app.service")
        self.mark("down")
        self.assertIn("app.service needs it", self.fleetctl("deploy", "--set=site", "V=2", code=1))
        self.assertIn("--parallel=2", self.fleetctl("restart", "proxy", code=1))
        self.assertEqual(pid, self.last_pid("app.service"))

        self.unmark("down")
        self.fleetctl("deploy", "--set=site", "V=3")
        self.assert_alive([("app", 3)] * 2 + [("proxy", 3)] * 2)
        self.assertEqual([1, 1, 2, 2, 3, 3], sorted(self.runs_of("migrate")))

    def test_an_app_outside_the_set(self):
        app = server(0, unit=[*NEEDS_PROXY, "Requires=cache.service"], service=[NEEDS_DATABASE], fleet=GLOBAL)
        self.apply({"fleet.set": DEPLOYABLE, "proxy.service": PROXY}, "--var=V=1")
        self.apply({"fleet.set": "other\n", "app.service": app, "cache.service": server(0, fleet=GLOBAL)})
        pid = self.last_pid("app.service")
        self.mark("down")
        self.fleetctl("deploy", "--set=site", "V=2", code=1)
        self.unmark("down")
        self.assert_alive([("app", 0)] * 2 + [("cache", 0)] * 2 + [("proxy", 1)] * 2, timeout_s=60)
        self.assertEqual(pid, self.last_pid("app.service"))

        self.mark("down")
        self.fleetctl("restart", "proxy", code=1)
        self.fleetctl("stop", "cache")
        wait_for(lambda: "running" not in self.fleetctl("list-units", "--fields=sub", "app.service"), 10)
        self.unmark("down")
        self.fleetctl("deploy", "--set=site", "V=3")
        self.assert_alive([("proxy", 3)] * 2)

    def test_an_app_that_crashes_after_its_healthy_period(self):
        self.apply({"fleet.set": DEPLOYABLE, "proxy.service": PROXY.replace("ExecStartPre=", SLOW + "\nExecStartPre=")}, "--var=V=1")
        self.apply({"fleet.set": "other\n", "app.service": server(0, unit=NEEDS_PROXY, fleet=GLOBAL)})
        first, last = sorted(self.machines, key=lambda machine: machine.id)
        self.mark("slow", [last])
        deployment = self.begin("deploy", "--set=site", "V=2")
        wait_for(lambda: "start-pre" in self.fleetctl("list-units", "--fields=sub", f"--machine={last.id}", "proxy.service"), 30)
        first.exec("systemctl", "kill", "--signal=KILL", "app").ok()
        wait_for(lambda: "failed" in self.fleetctl("list-units", "--fields=sub", "app.service"), 10)
        self.unmark("slow")
        self.assertEqual(1, deployment.wait())
        self.assert_alive([("app", 0)] * 2 + [("proxy", 1)] * 2)

    def test_an_app_behind_a_socket(self):
        app = server(0, unit=NEEDS_PROXY, service=[NEEDS_DATABASE], fleet=GLOBAL)
        self.apply({"fleet.set": DEPLOYABLE, "proxy.service": PROXY, "app.service": app,
                    "app.socket": "[Socket]\nListenStream=127.0.0.1:8001\n[X-Fleet]\nGlobal=true\n"}, "--var=V=1")
        for machine in self.machines:
            machine.exec("systemctl", "start", "app").ok()
        wait_for(lambda: self.fleetctl("list-units", "--fields=sub", "app.service").count("running") == 2, 10)
        self.fleetctl("restart", "proxy")
        pid = self.last_pid("app.service")
        self.mark("down")
        self.fleetctl("restart", "proxy", code=1)
        self.assertEqual(pid, self.last_pid("app.service"))
        self.unmark("down")
        self.fleetctl("restart", "proxy")
        self.assert_alive([("app", 0)] * 2 + [("proxy", 1)] * 2)
