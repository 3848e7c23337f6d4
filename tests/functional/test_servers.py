# SPDX-License-Identifier: Apache-2.0
"""The recipes for packaged servers. tests/soak/servers tries all of packaged.py."""

import re
import unittest

from harness import TOP
from packaged import SERVERS


class Recipes(unittest.TestCase):
    def test_the_documented_lines_are_the_tested_ones(self):
        section = (TOP / "docs/health-checks.md").read_text().partition("\n## Recipes\n")[2]
        rows = {row[0]: re.findall("`(.*?)`", row[1]) for row in re.findall(r"^\| (\S+) (\| `.*)", section, re.M)}
        self.assertEqual(rows, {server.title: [server.unit.format(cluster="17-main"), " ".join(server.ports), *reversed(server.checks)]
                                for server in SERVERS})
