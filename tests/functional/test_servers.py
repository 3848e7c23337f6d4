# SPDX-License-Identifier: Apache-2.0
"""A server of this host, from its packaged unit file. tests/soak/servers tries all of packaged.py."""

import re
import unittest

from harness import TOP, ClusterTest
from packaged import OPTIONS, SERVERS, TTL_S, try_servers


class Servers(ClusterTest):
    options = OPTIONS
    ttl_s = TTL_S

    def test_haproxy(self):
        servers = [server for server in SERVERS if server.name == "haproxy"]
        self.assertEqual(len(servers), 1)
        faults = try_servers(self.cluster, servers, lambda line: None)
        self.assertFalse(faults, "\n".join(faults))


class Recipes(unittest.TestCase):
    def test_the_documented_lines_are_the_tested_ones(self):
        section = (TOP / "docs/guides/health-checks.md").read_text().partition("\n## Recipes\n")[2]
        rows = {row[0]: re.findall("`(.*?)`", row[1]) for row in re.findall(r"^\| (\S+) (\| `.*)", section, re.M)}
        self.assertEqual(rows, {server.title: [server.unit.format(cluster="17-main"), " ".join(server.ports), *reversed(server.checks)]
                                for server in SERVERS})
