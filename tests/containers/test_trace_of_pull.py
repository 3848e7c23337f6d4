# SPDX-License-Identifier: Apache-2.0
"""The trace of a container has its pull."""

from podman import PodmanTest
from test_trace import Receiving


class TraceOfPull(Receiving, PodmanTest):
    n_machines = 1

    def test_the_pull_is_a_span(self):
        self.put("web.container", f"[Container]\nImage={self.registry.push('web:1')}\n")
        self.traced("start", "/run/site/web.container").ok()
        self.assertEqual([span.name for span in self.inside("web.container")], ["placement", "pull", "start"])
        self.assertGreater(self.span("pull").end_s, self.span("pull").begin_s)
