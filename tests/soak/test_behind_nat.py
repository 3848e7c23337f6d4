# SPDX-License-Identifier: Apache-2.0
"""With one machine behind NAT, the wire shows nothing that the entry, services or containers send. Needs `tests/lab/make-root entry`.
Run: tests/functional/run --root build/root-trixie --tests tests/soak test_behind_nat
"""

import os
import sys
from pathlib import Path
from unittest import mock

sys.path.append(str(Path(__file__).resolve().parent.parent / "containers"))
with mock.patch.dict(os.environ):
    from entry import Entry
    from harness import wait_for
    from podman import podman, write
    from tunnels import NetworkTest, behind_nat, capture

PUBLIC = "203.0.113.2"
MARKER = "a-marker"


class BehindNat(NetworkTest):
    n_machines = 2

    @classmethod
    def setUpClass(cls):
        with mock.patch.dict(os.environ, LAB_RELEASE="entry"):
            super().setUpClass()
        behind_nat(cls.cluster, cls.cluster.machines[1], PUBLIC)

    def apply_containers(self):
        image = self.registry.push("web:1", {"/www/index.html": MARKER})
        write(self.machines[0], "/root/units/shop/shop.network", "[Network]\nNetworkName=shop\n[X-Fleet]\nSpan=true\n")
        for name in "m1", "m2":
            write(self.machines[0], f"/root/units/shop/on-{name}.container", f"[Container]\nImage={image}\nNetwork=shop.network\nContainerName=on-{name}\n"
                  f"[X-Fleet]\nMachineMetadata=hostname={name}\nPort=80\nDomain={name}.test\n")
        self.machines[0].fleetctl("apply", "shop", timeout_s=180).ok()

    def test_the_wire_shows_no_marker(self):
        first, second = self.machines
        write(second, "/srv/www/index.html", MARKER)
        second.exec("systemd-run", "busybox", "httpd", "-f", "-p", "7000", "-h", "/srv/www").ok()
        with capture(self.cluster.lab) as frames:
            wait_for(lambda: first.exec("curl", "-sf", f"{PUBLIC}:7000").ok(), what="the service answers")
        self.assertIn(MARKER.encode(), frames)

        self.network_on()
        entry = Entry(self.cluster, door=first.address)
        self.addCleanup(entry.close)
        entry.share_key()
        entry.point("m1.test", "m2.test")
        entry.apply().ok()
        self.apply_containers()
        entry.wait_for_page("https://m2.test/", MARKER, timeout_s=90)
        with capture(self.cluster.lab) as frames:
            pages = [entry.curl("https://m2.test/").ok(), first.exec("curl", "-sf", f"{PUBLIC}:7000").ok(),
                     podman(first, "exec", "on-m1", "wget", "-qO-", "on-m2"), podman(second, "exec", "on-m2", "wget", "-qO-", "on-m1")]
        self.assertEqual(pages, [MARKER] * 4)
        self.assertTrue(frames)
        self.assertNotIn(MARKER.encode(), frames)

        first.fleetctl("destroy", "*", timeout_s=120).ok()
        for name in "account", "acme.m1.test", "acme.m2.test":
            wait_for(lambda name=name: first.fleetctl("secret", "remove", f"entry.{name}").ok(), what="the entry's secret is removed")
