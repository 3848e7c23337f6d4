# SPDX-License-Identifier: Apache-2.0
"""A container in an ordinary service, as with fleet 1.0. If this fails, look at the lab before looking at Quadlet files."""

from harness import service, wait_for
from podman import PodmanTest


class PlainService(PodmanTest):
    without_podman = ("m2",)

    def test_a_service_pulls_an_image_and_publishes_a_port(self):
        host, client = self.machines
        command = f"podman run --rm -p 8080:80 {self.registry.push('web:1')}"
        self.cluster.start({"web.service": service(command, fleet_lines=[f"MachineID={host.id}"])}).ok()
        self.assertEqual(wait_for(lambda: client.exec("curl", "-m1", f"http://{host.address}:8080").ok()), "web:1")
        self.assertFalse((client.root / "usr/bin/podman").exists())
