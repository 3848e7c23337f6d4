# SPDX-License-Identifier: Apache-2.0
"""The command lines that the guides show in blocks of the kind "text". test_examples.py runs the other kinds, and test_recovery.py those of recovery.md."""

import re
import shlex
import shutil
import subprocess
import unittest

import examples
from entry import ACME, Entry
from harness import TOP, ClusterTest, keep_journals_if_failed, wait_for
from joined import JoinedCluster

WEB = """[Service]
DynamicUser=yes
LoadCredential=site.py:/run/fleet/files/%n/entry_site.py
Environment=TAG={{TAG}}
ExecStart=/usr/bin/python3 %d/site.py web ${TAG} 808%i
[X-Fleet]
File=entry_site.py
Instances=3
Port=http:808%i
HealthCheck=http /healthz
Domain=shop.example.com
"""


def command_lines():
    """Return (page, line) for each line after a prompt."""
    return [(example.path, line) for example in examples.find("text") for line in re.findall(r"(?m)^\w*[#$] (.*)", example.text)]


class Flags(unittest.TestCase):
    def test_fleetctl_knows_every_command_and_flag(self):
        lines = {line for _, line in command_lines() if line.startswith("fleetctl ")}
        self.assertGreater(len(lines), 50)
        for line in sorted(lines):
            with self.subTest(line):
                words = shlex.split(re.split(r" (?:-- |[>|$])", line)[0])[1:]
                done = subprocess.run([f"{ClusterTest.install_root}/usr/bin/fleetctl", *words, "--help"], capture_output=True, text=True, check=False)
                self.assertEqual((done.returncode, done.stderr), (0, ""))


class Tasks(unittest.TestCase):
    def setUp(self):
        self.cluster = JoinedCluster(ClusterTest.install_root, 5, ttl_s=10)
        self.addCleanup(self.cluster.down)
        self.addCleanup(keep_journals_if_failed, self, self.cluster)
        self.machines, self.entry = self.cluster.machines, Entry(self.cluster)
        self.addCleanup(self.entry.close)

    def follow(self, page, beginning, before="", on=0):
        """Run the page's first command that begins so, and return its output."""
        line = next(line for path, line in command_lines() if path == f"docs/{page}.md" and line.startswith(beginning))
        line = line.replace("--var EMAIL=", f"--var ACME={ACME} --var EMAIL=")
        return self.machines[on].exec("sh", "-c", f"mkdir -p /root/units && cd /root/units && {before} {line}", timeout_s=180).ok()

    def serves(self, version):
        """Three requests reach the three instances."""
        wait_for(lambda: {self.entry.curl("https://shop.example.com/").out for _ in range(3)} == {f"web {version}"}, 30, f"all instances have {version}")

    def publish(self):
        folder = self.machines[0].root / "root/units/shop"
        folder.mkdir(parents=True)
        shutil.copy(TOP / "tests/functional/entry_site.py", folder)
        (folder / "fleet.set").write_text("shop\nTAG=1.0\nDeploy=TAG\n")
        (folder / "web@.service").write_text(WEB)
        self.entry.point("shop.example.com")
        self.follow("entry", "fleetctl apply --var EMAIL")
        self.follow("entry", "fleetctl apply shop")
        self.serves("1.0")

    def deploy_and_roll_back(self):
        login = re.search(r"fleetctl login .*", self.follow("deploy", "fleetctl invite"))[0]
        secret = self.machines[3].exec(*login.split()).ok().strip()
        self.assertIn("by cert:ci) is complete", self.follow("deploy", "fleetctl deploy", f"FLEETCTL_LOGIN={shlex.quote(secret)}", on=3))
        self.serves("1.4")
        self.assertIn("TAG=1.4", self.follow("updates", "fleetctl history"))
        self.follow("updates", "fleetctl rollback")
        self.serves("1.0")

    def look_around(self):
        for page, command in ("updates", "list-services"), ("names", "list-endpoints"), ("history", "why"):
            self.assertIn("web@", self.follow(page, "fleetctl " + command))

    def maintain(self):
        self.follow("maintenance", "fleetctl drain")
        self.assertNotIn(self.machines[4], dict(self.entry.processes_of("web")))
        self.follow("maintenance", "fleetctl undrain")
        self.follow("maintenance", "fleetctl rebalance")
        self.machines[2].power_off()
        wait_for(lambda: len(self.cluster.machine_ids()) == 4, 30, "its lease has ended")
        self.follow("maintenance", "fleetctl remove")
        wait_for(lambda: len(self.entry.processes_of("web")) == 3, 30, "three instances run")
        self.serves("1.0")

    def test_from_a_site_to_a_lost_machine_and_a_backup(self):
        self.publish()
        self.deploy_and_roll_back()
        self.look_around()
        self.maintain()
        self.follow("backups", "fleetd backup")
        self.follow("backups", "fleetctl backup")
        self.assertGreater((self.machines[0].root / "root/units/cluster.backup").stat().st_size, 0)
