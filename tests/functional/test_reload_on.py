# SPDX-License-Identifier: Apache-2.0
"""ReloadOn=: a changed file reloads the service, which keeps its process; a reload that fails leaves the former file."""

import json

from harness import wait_for
from updates import FOLDER, SCRATCH, UpdateTest, server

# Notes the file that it finds, and then runs it.
RELOAD = f"ExecReload=/bin/sh -c 'echo %N $(cat /run/fleet/files/%n/conf) >>{SCRATCH}/reloads; . /run/fleet/files/%n/conf'"
ON_CONF = ["File=conf", "ReloadOn=conf", "HealthyFor=0"]


def site(conf, name="web@.service", fleet=("Instances=2",), service=(RELOAD,)):
    return {name: server(1, service=service, fleet=[*ON_CONF, *fleet]), "conf": conf}


class ReloadOn(UpdateTest):
    def reloads(self):
        """Those since the last call."""
        file = self.desk.root / SCRATCH[1:] / "reloads"
        lines = file.read_text().splitlines() if file.exists() else []
        file.unlink(missing_ok=True)
        return lines

    def conf(self, unit):
        return (self.desk.root / f"run/fleet/files/{unit}.service/conf").read_text()

    def test_instances_are_reloaded_in_turn_and_reverted_without_a_restart(self):
        self.deploy(site(": one"))
        processes = self.assert_alive([("web@1", 1), ("web@2", 1)], timeout_s=20)

        self.put_folder(site(": two"))
        self.assertIn("changed, reloaded one after the other", self.desk.fleetctl("plan", FOLDER).out)
        changes = json.loads(self.desk.fleetctl("plan", "-o", "json", FOLDER).out)
        self.assertEqual([(change["unit"]["name"], change["effect"]) for change in changes if change.get("reloadsUnit")],
                         [("web@1.service", "reload"), ("web@2.service", "reload")])
        self.apply(site(": two"))
        self.assertEqual(self.reloads(), ["web@1 : two", "web@2 : two"])

        bad = "grep -q web@1 /proc/self/cgroup || exit 7"
        said = self.apply(site(bad), code=1)
        self.assertIn("the reload failed: ExecReload=/bin/sh exited with status 7; it was reloaded with its former files", said)
        self.assertEqual(self.reloads(), [f"web@1 {bad}", f"web@2 {bad}", "web@2 : two", "web@1 : two"])

        self.fleetctl("rollback", "web@*")
        self.assertEqual([self.conf("web@1"), self.conf("web@2")], [": one", ": one"])
        self.assertEqual(self.processes(), processes)

    def test_a_global_unit_survives_failed_and_interrupted_reloads(self):
        def single(conf):
            return site(conf, "one.service", ["Global=true", "Port=8080", "PortCheck=false"])

        self.deploy(single(": one"))
        processes = self.assert_alive([("one", 1)], timeout_s=20)
        self.assertIn("the reload failed", self.apply(single("exit 1"), code=1))
        self.assertEqual(self.reloads(), ["one exit 1", "one : one"])

        slow = f"until test -e {SCRATCH}/go; do sleep 0.1; done"
        self.put_folder(single(slow))
        self.fleetctl("start", "--replace", "--no-block", f"{FOLDER}/one.service")
        wait_for(lambda: self.desk.show("one.service", "ActiveState") == "reloading", timeout_s=30, what="the reload")
        wait_for(lambda: "reloading" in self.fleetctl("list-units"), timeout_s=30, what="the report")
        self.assertIn("8080", self.fleetctl("list-endpoints"))
        self.desk.end_daemon()
        self.mark("go")
        self.desk.begin_daemon()
        wait_for(lambda: not (self.desk.root / "run/systemd/system/one.service.d/fleet-reloading").exists(), timeout_s=60, what="the second reload")
        self.assertEqual(self.reloads(), [f"one {slow}"] * 2)
        self.assertEqual(self.processes(), processes)

    def test_a_service_that_its_reload_kills_gets_the_former_file(self):
        def single(conf):
            return site(conf, "one.service", [])

        self.deploy(single(": one"))
        self.assert_alive([("one", 1)], timeout_s=20)
        fatal = "kill -KILL $MAINPID; while kill -0 $MAINPID; do sleep 0.1; done"
        self.assertIn("the reload failed: the service ended", self.apply(single(fatal), code=1))
        self.assert_alive([("one", 1)], timeout_s=20)
        self.assertEqual(self.conf("one"), ": one")

    def test_a_reload_that_hangs_ends_with_the_start_timeout(self):
        def single(conf):
            return site(conf, "one.service", [], [RELOAD, "TimeoutStartSec=3"])

        self.deploy(single(": one"))
        processes = self.assert_alive([("one", 1)], timeout_s=20)
        self.assertIn("the reload failed: it did not finish in time", self.apply(single("exec sleep 600"), code=1))
        self.assertEqual((self.conf("one"), self.processes()), (": one", processes))

    def test_reload_on_needs_a_way_to_reload(self):
        self.put_folder(site("", service=()))
        self.assertIn("ReloadOn=: the unit has no way to reload", self.fleetctl("verify", FOLDER, code=1))
        options = [{"section": "X-Fleet", "name": "ReloadOn", "value": "conf"}]
        self.assert_refused(self.desk.api("PUT", "/fleet/v1/units/a.service", {"desiredState": "loaded", "options": options}), 400, "no such file is attached")
