# SPDX-License-Identifier: Apache-2.0
"""Releases with real processes, secrets, signals and git. tests/sim/simulate-releases draws the sequences."""

import json
from pathlib import Path

from harness import wait_for
from updates import EXITS_1, FOLDER, UpdateTest, replicas, server


def web(version, fault="true"):
    return {"web@.service": server(version, fault, fleet=["Instances=2", "HealthyFor=1s", "Secret=key,type=env,target=KEY"])}


class Releases(UpdateTest):
    def setUp(self):
        super().setUp()
        if not (self.desk.root / "var/lib/fleet/secrets.key").exists():
            self.desk.exec("fleetd", "secrets-key", "create").ok()
        self.set_secret("old")
        self.addCleanup(lambda: (self.fleetctl("destroy", "web@*"), self.fleetctl("secret", "remove", "key")))
        self.deploy(web(1))

    def set_secret(self, value):
        self.desk.exec("fleetctl", "secret", "set", "key", stdin=value).ok()

    def assert_secrets(self, value):
        for process in self.processes():
            self.assertIn(f"KEY={value}", Path(self.desk.root, f"proc/{process.pid}/environ").read_text().split("\0"))

    def releases(self):
        return json.loads(self.desk.fleetctl("history", "--set=site", "-o", "json").ok())["releases"]

    def service(self):
        (row,) = json.loads(self.desk.fleetctl("list-services", "-o", "json", "web").ok())
        return row

    def assert_unfinished(self, outcome, words):
        number = self.releases()[0]["number"]
        self.assertRegex(self.fleetctl("list-services"), rf"web@.service\s+site\s+2\s+2\s+2\s+\w+\(1\),\w+\(1\)\s+{outcome} \(release {number}\)")
        for command in ["why", "web"], ["plan", FOLDER], ["doctor"], ["history", "--set=site"]:
            said = self.fleetctl(*command)
            self.assertIn(f"release {number} of the set site {words}", said)
            self.assertIn(f"to finish it: fleetctl apply {FOLDER}; to take it back: fleetctl rollback --set=site", said)

    def test_no_rollback_brings_a_retired_secret_back(self):
        self.apply(web(2), "--canary=1")
        self.set_secret("new")
        self.assert_unfinished("canary", "is waiting as a canary")
        self.fleetctl("rollback", "web@*")
        self.assert_alive(replicas(1, 1))
        self.assert_secrets("new")
        self.assertNotIn("update", self.service())

        self.deploy(web(2))
        self.set_secret("newer")
        self.assertRegex(self.fleetctl("rollback", "--set=site"), r"Back to release \d+ of site, (to|yester)day \d\d:\d\d, by root@m1\.")
        self.assert_alive(replicas(1, 1))
        self.assert_secrets("newer")
        self.assertEqual([release["outcome"] for release in self.releases()[:3]], ["rolled back", "rolled back", "complete"])

    def test_a_withdrawn_canary_returns_and_a_unit_outside_the_set_stays(self):
        self.deploy({**web(1), "extra.service": server(1)})
        number = self.releases()[0]["number"]
        self.apply(web(1), "--prune")
        self.assertEqual(self.releases()[0]["number"], number + 1)
        self.apply(web(2), "--canary=1", "--healthy-for=0")
        self.apply(web(1), "--canary=1", "--healthy-for=0")
        self.assert_alive(replicas(1, 1))

        self.cluster.start({"extra.service": server(9)}).ok()
        self.addCleanup(self.fleetctl, "destroy", "extra.service")
        self.assertIn("Not in the set, and left alone: extra.service", self.fleetctl("rollback", "--set=site", f"--release={number}"))

    def test_ctrl_c_says_how_to_go_on(self):
        self.put_folder(web(2))
        output = self.desk.root / "var/tmp/said"
        self.desk.exec("systemd-run", "-qG", "-uinterrupted", "-pStandardOutput=truncate:/var/tmp/said", "fleetctl", "apply", "--healthy-for=8", FOLDER).ok()
        self.assert_alive(replicas(2, 1), timeout_s=20)
        self.assertEqual(self.service()["update"], "in progress")
        self.desk.exec("systemctl", "kill", "-sINT", "interrupted").ok()
        wait_for(lambda: not self.desk.is_active("interrupted"), what="fleetctl has ended")
        self.assertIn(f"The update is interrupted; to finish it: fleetctl apply {FOLDER}; to take it back:", output.read_text())
        self.assert_unfinished("interrupted", "was interrupted")

        number = self.releases()[0]["number"]
        self.deploy(web(2))
        self.assertEqual((self.releases()[0]["number"], self.releases()[0]["outcome"]), (number, "complete"))

    def test_a_release_has_its_commit_and_a_failure_loses_none(self):
        git = "git", "-C", FOLDER, "-c", "user.name=Anna", "-c", "user.email=anna@example.org"
        self.put_folder(web(2))
        for arguments in ["init"], ["add", "."], ["commit", "-m2"]:
            self.desk.exec(*git, *arguments).ok()
        commit = self.desk.exec(*git, "rev-parse", "HEAD").ok().strip()
        self.fleetctl("plan", "--out=/var/tmp/plan", FOLDER)
        self.fleetctl("apply", "--healthy-for=0", "/var/tmp/plan")
        (self.desk.root / FOLDER[1:] / "web@.service").write_text(web(3, EXITS_1)["web@.service"])
        self.fleetctl("apply", FOLDER, code=1)
        self.assertEqual([(entry["commit"], entry["outcome"]) for entry in self.releases()[:2]], [(f"{commit}-dirty", "failed"), (commit, "complete")])
        self.assertEqual(self.service()["update"], "failed")

        before = self.assert_alive(replicas(2, 2))
        self.assertRegex(self.fleetctl("rollback", "--set=site"), rf"commit {commit[:7]}, .*\nThe units are there already")
        self.assert_untouched(before)
        self.assertIn("fleetctl rollback --set=site", self.fleetctl("rollback", "site", code=1))
