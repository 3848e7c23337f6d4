# SPDX-License-Identifier: Apache-2.0
"""Which tests tests/functional/run selects for a stage. No machine is booted."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

RUN = Path(__file__).resolve().parents[2] / "functional/run"
MODULE = """
import unittest, harness, tiers

class Plain(unittest.TestCase):
    test_plain = lambda self: None
    test_both = tiers.smoke(tiers.trixie(lambda self: None))
    test_etcd = harness.needs_etcd("a reason")(lambda self: None)

@tiers.twice
class Marked(unittest.TestCase):
    test_class = lambda self: None
    test_story = tiers.smoke(lambda self: None)
"""


def selected(*arguments):
    with tempfile.TemporaryDirectory() as folder:
        (Path(folder) / "test_sample.py").write_text(MODULE)
        listed = subprocess.check_output([sys.executable, RUN, "--tests", folder, "--list", *arguments], text=True)
    return {name.rpartition("_")[2] for name in listed.split()}


class Stages(unittest.TestCase):
    def test_a_stage_has_the_tests_that_declare_it(self):
        self.assertEqual(selected(), {"plain", "both", "etcd", "class", "story"})
        self.assertEqual(selected("--stage=smoke"), {"both", "story"})
        self.assertEqual(selected("--stage=trixie"), {"both"})

    def test_what_the_served_store_skips_runs_with_etcd(self):
        self.assertEqual(selected("--stage=functional"), {"etcd", "class", "story"})


if __name__ == "__main__":
    unittest.main()
