# SPDX-License-Identifier: Apache-2.0
"""`fleetctl remove` on a replicated store. tests/soak/upkeep has the cases that need three members."""

import json
import re
import unittest
from pathlib import Path

from harness import ClusterTest, keep_journals_if_failed, wait_for
from joined import PKI, JoinedCluster, store_arguments
from tiers import sanitized

LONG_TTL_S = 90


class Members(unittest.TestCase):
    @sanitized
    def test_the_first_machine_is_removed_while_it_runs(self):
        self.cluster = cluster = JoinedCluster(ClusterTest.install_root, 2, ttl_s=LONG_TTL_S, init_options=["--replicated"])
        self.addCleanup(cluster.down)
        self.addCleanup(keep_journals_if_failed, self, cluster)
        self.addCleanup(lambda: self.assertEqual(cluster.new_sanitizer_reports(), []))
        m1, m2 = cluster.machines
        self.assertIn("last member of the store", m2.fleetctl("remove", "--force", "m1").err)
        self.assertIn("use 'fleetctl remove'", m2.api("POST", "/fleet/v1/revocations", {"machine": m1.id}).message())
        arguments = store_arguments(m1.fleetctl("--request-timeout=30", "create-token", "--store").ok())
        m2.exec("fleetd", "join", "--store", *arguments, timeout_s=240).ok()

        def knock():
            files = "--cacert", f"{PKI}/machines-ca.pem", "--cert", f"{PKI}/machine.pem", "--key", f"{PKI}/machine.key"
            return m1.exec("curl", "-sSf", "--http1.1", *files, f"https://{m2.address}:4379/version")

        # The removal restarts m2's etcd, which must cope with a CRL in the CA file.
        sample = (Path(__file__).parents[1] / "fuzz/corpus/crl/revoked-issuer").read_text()
        with open(m2.root / "var/lib/fleet/pki/machines-ca.pem", "a") as file:
            file.write(re.search("(?s)-----BEGIN X509 CRL.*?END X509 CRL-----\n", sample)[0])
        knock().ok()
        printed = m2.fleetctl("--request-timeout=30", "remove", "m1", timeout_s=240).ok()
        self.assertRegex(printed, "(?s)no longer a member of the store.*disables fleet by itself")
        wait_for(lambda: not m1.is_active("fleet-members.service"), 60, "m1 has retired")
        self.assertEqual([unit for unit in ("fleet-etcd.service", "fleet-authority.socket", "fleet.service") if m1.is_active(unit)], [])
        self.assertFalse((m1.root / "var/lib/fleet/authority").exists())

        wait_for(lambda: knock().rc != 0 and "Restarting fleet-etcd" in m2.journal("fleet-members.service"), 60, "the CRL is in force")
        wait_for(lambda: m2.fleetctl("list-machines").rc == 0, 60, "the store is back")
        self.assertNotEqual(knock().rc, 0)
        m1.exec("systemctl", "start", "fleet").ok()
        wait_for(lambda: "it was removed" in m1.api("GET", "/fleet/v1/units").message(), 60, "m1 says that it was removed")
        self.assertEqual([member["machine"] for member in json.loads((m2.root / "var/lib/fleet/cluster").read_text())["members"]], [m2.id])
        self.assertIn(f"fleetd join {m2.address} ", wait_for(lambda: m2.fleetctl("create-token").out, 60, "a token"))
