# SPDX-License-Identifier: Apache-2.0
"""Short runs of the programs in tests/soak."""

import subprocess
import unittest

from harness import TOP, ClusterTest, needs_etcd


class Soak(unittest.TestCase):
    def check(self, program, *options):
        done = subprocess.run([TOP / "tests/soak" / program, "--root", ClusterTest.install_root, "--seed=1", *options], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertRegex(done.stdout, r"\nPASSED, seed \d+\n$")


class Outage(Soak):
    def test_seconds_without_etcd(self):
        self.check("outage", "--seconds", "8")


class Partitions(Soak):
    def test_random_cuts(self):
        self.check("partitions", "--times", "2")


class Faults(Soak):
    def test_random_faults_and_an_admin(self):
        self.check("soak", "--minutes", "0.3")


@needs_etcd("it brings its own etcd, so once is enough")
class Maintenance(Soak):
    def test_no_request_is_missed(self):
        self.check("maintenance", "--rounds", "1", "--reboots", "2", "--rate", "50", "--faults", "15")
