# SPDX-License-Identifier: Apache-2.0
"""The recipe of docs/updates.md for an image tag that comes from CI, as it stands there."""

import re

from harness import TOP, wait_for
from podman import REGISTRY, PodmanTest, write


class TagRecipe(PodmanTest):
    n_machines = 1

    def release(self, tag):
        recipe = re.search(r"## An image tag from CI.*?```text\n(.*?)```", (TOP / "docs/updates.md").read_text(), re.DOTALL)[1]
        return self.machines[0].exec("env", "-C", "/srv", f"TAG={tag}", "sh", "-c", recipe, timeout_s=180)

    def wait_for_pages(self, page):
        wait_for(lambda: all(self.machines[0].exec("curl", "-sf", f"http://127.0.0.1:808{number}/").ok() == page for number in (1, 2)))

    def test_a_build_is_rolled_out_and_one_without_an_image_fails_the_job(self):
        for tag in 1, 2:
            self.registry.push(f"shop:{tag}")
        text = f"[Container]\nImage={REGISTRY}/shop:0\nPublishPort=808%i:80\n[X-Fleet]\nInstances=2\nHealthyFor=0\n"
        write(self.machines[0], "/srv/infra/web@.container", text)
        for tag in 1, 2:
            self.release(tag).ok()
            self.wait_for_pages(f"shop:{tag}")
        self.assertIn("CI, build 2", self.machines[0].fleetctl("history", "web@1.container").ok())

        done = self.release(3)
        self.assertEqual(done.rc, 1, str(done))
        self.wait_for_pages("shop:2")
