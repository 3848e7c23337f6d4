# SPDX-License-Identifier: Apache-2.0
"""A few of the stories of rows.py, with Redis as a service. tests/soak/rows runs many."""

import unittest

from harness import ClusterTest, keep_journals_if_failed
from rows import KINDS, Story, make_cluster

SEEDS = (1, 2, 4, 27, 2150)


class Rows(unittest.TestCase):
    def test_a_service_keeps_every_row(self):
        cluster = make_cluster(ClusterTest.install_root, has_containers=False)
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        stories = [Story(cluster, seed, has_containers=False) for seed in SEEDS]
        self.assertEqual({step for story in stories for step in story.steps}, set(Story.STEPS), "choose seeds that draw every step")
        self.assertEqual({story.text for story in stories}, set(KINDS), "choose seeds that draw every kind of unit")
        for story in stories:
            story.run()
            self.assertEqual(cluster.new_sanitizer_reports(), [])
